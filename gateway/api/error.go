package api

import "fmt"

// Kind classifies an error by its AWS name.
type Kind uint8

// The kinds of errors. Their codes and statuses are in package apierr.
const (
	InternalFailure Kind = iota // the zero value, so that an unset Kind is a server error
	ServiceUnavailable
	RequestThrottled
	UnsupportedOperation
	InvalidAction
	UnknownOperation
	InvalidAddress
	Serialization
	RequestTooLarge
	MethodNotAllowed
	MissingParameter
	InvalidParameterValue
	InvalidMessageContents
	InvalidAttributeName
	InvalidAttributeValue
	QueueDoesNotExist
	QueueNameExists
	QueueDeletedRecently
	PurgeQueueInProgress
	OverLimit
	ReceiptHandleIsInvalid
	MessageNotInflight
	EmptyBatchRequest
	TooManyEntriesInBatchRequest
	BatchEntryIDsNotDistinct
	InvalidBatchEntryID
	BatchRequestTooLong
	ResourceNotFound
	MissingAuthenticationToken
	IncompleteSignature
	InvalidClientTokenID
	SignatureDoesNotMatch
	AccessDenied
	kinds // the number of kinds
)

// Kinds is the number of kinds: every Kind is below it.
const Kinds = int(kinds)

// Error is an error as the client sees it. Message is sent to the client.
type Error struct {
	Kind    Kind
	Message string
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Errorf returns an Error with a formatted message.
func Errorf(kind Kind, format string, args ...any) *Error {
	return &Error{Kind: kind, Message: fmt.Sprintf(format, args...)}
}

// Missing returns the error for a missing required parameter.
func Missing(parameter string) *Error {
	return Errorf(MissingParameter, "The request must contain the parameter %s.", parameter)
}

// InvalidValue returns the error for an invalid parameter value. reason must include its
// final period.
func InvalidValue(parameter, value, reason string) *Error {
	return Errorf(InvalidParameterValue, "Value %s for parameter %s is invalid. Reason: %s", clip(value), parameter, reason)
}

// maxEcho bounds how much of an invalid value an error quotes, in bytes. It exceeds
// every valid value, including AWS's limit of 1024 for a receipt handle.
const maxEcho = 4096

func clip(value string) string { return Clip(value, maxEcho) }

// Clip shortens a text that has more than maxBytes, and marks the cut with three periods.
func Clip(text string, maxBytes int) string {
	if len(text) > maxBytes {
		return text[:maxBytes] + "..."
	}
	return text
}
