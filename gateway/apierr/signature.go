package apierr

import (
	"errors"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/wire"
)

// signatureError converts a signature verification failure to an SQS error. AWS returns
// SignatureDoesNotMatch for every signature that is complete but invalid.
func signatureError(err *sigv4.Error) *api.Error {
	kind := api.SignatureDoesNotMatch
	switch err.Reason {
	case sigv4.MissingToken:
		kind = api.MissingAuthenticationToken
	case sigv4.Incomplete:
		kind = api.IncompleteSignature
	case sigv4.UnknownKey:
		kind = api.InvalidClientTokenID
	case sigv4.BadScope, sigv4.Expired, sigv4.NotYetValid, sigv4.BadPayload, sigv4.Mismatch:
	}
	return &api.Error{Kind: kind, Message: err.Message}
}

// CanonicalStrings returns the text that Query errors append to their message to show what
// should have been signed.
func CanonicalStrings(err error, format wire.Format) string {
	bad, ok := errors.AsType[*sigv4.Error](err)
	if format == wire.JSON || !ok || bad.CanonicalRequest == "" {
		return ""
	}
	return "\n\nThe Canonical String for this request should have been\n'" + bad.CanonicalRequest +
		"'\n\nThe String-to-Sign should have been\n'" + bad.StringToSign + "'\n"
}
