package apierr

import (
	"slices"

	"sqsgate/gateway/api"
)

// IsDenial reports whether a request failed authentication or authorization.
func IsDenial(err error) bool {
	return err != nil && slices.Contains([]api.Kind{
		api.AccessDenied, api.SignatureDoesNotMatch, api.MissingAuthenticationToken, api.IncompleteSignature, api.InvalidClientTokenID,
	}, SQS(err).Kind)
}

// IsTransient reports whether err is an outage or an unknown error, rather than a fault of the request.
func IsTransient(err error) bool {
	kind := SQS(err).Kind
	return kind == api.ServiceUnavailable || kind == api.InternalFailure
}

// IsThrottled reports whether a client sees err as RequestThrottled.
func IsThrottled(err error) bool {
	return err != nil && SQS(err).Kind == api.RequestThrottled
}
