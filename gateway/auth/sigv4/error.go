package sigv4

import "fmt"

// Reason classifies what is wrong with a request's signature.
type Reason uint8

// The reasons for rejecting a request.
const (
	// MissingToken: the request is not signed.
	MissingToken Reason = iota + 1
	// Incomplete: a part of the signature is missing or malformed.
	Incomplete
	// UnknownKey: no such access key.
	UnknownKey
	// BadScope: signed for another day, region or service than the request's.
	BadScope
	// Expired: signed too long ago.
	Expired
	// NotYetValid: signed too far in the future.
	NotYetValid
	// BadPayload: x-amz-content-sha256 is not the digest of the body.
	BadPayload
	// Mismatch: the signature does not match the request and the key's secret.
	Mismatch
)

// Error describes a rejected request. It contains no secrets and can be returned to the client.
type Error struct {
	Reason  Reason
	Message string
	// CanonicalRequest and StringToSign are the inputs of the expected signature. They are set
	// for a Mismatch.
	CanonicalRequest string
	StringToSign     string
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

func reject(reason Reason, format string, args ...any) *Error {
	return &Error{Reason: reason, Message: fmt.Sprintf(format, args...)}
}

// clip truncates text from a request to maxBytes, for use in an error.
func clip(s string, maxBytes int) string {
	if len(s) > maxBytes {
		return s[:maxBytes] + "..."
	}
	return s
}
