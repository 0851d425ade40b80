package sns

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// Code is an error code of SNS.
type Code string

// The error codes that SNS does not share with SQS.
const (
	AuthorizationError        Code = "AuthorizationError"
	BatchEntryIDsNotDistinct  Code = "BatchEntryIdsNotDistinct"
	BatchRequestTooLong       Code = "BatchRequestTooLong"
	EmptyBatchRequest         Code = "EmptyBatchRequest"
	InvalidAction             Code = "InvalidAction"
	InvalidBatchEntryID       Code = "InvalidBatchEntryId"
	InvalidParameter          Code = "InvalidParameter"
	NotFound                  Code = "NotFound"
	ParameterValueInvalid     Code = "ParameterValueInvalid"
	ResourceNotFound          Code = "ResourceNotFound"
	SubscriptionLimitExceeded Code = "SubscriptionLimitExceeded"
	TagLimitExceeded          Code = "TagLimitExceeded"
	Throttling                Code = "Throttling"
	TooManyEntries            Code = "TooManyEntriesInBatchRequest"
	TopicLimitExceeded        Code = "TopicLimitExceeded"
	ValidationError           Code = "ValidationError"
)

// Status returns the HTTP status of an error with this code.
func (c Code) Status() int {
	if c == NotFound || c == ResourceNotFound {
		return http.StatusNotFound
	}
	if c == AuthorizationError || c == SubscriptionLimitExceeded || c == TopicLimitExceeded {
		return http.StatusForbidden
	}
	return http.StatusBadRequest
}

// Error is an error for which the sender is at fault. Message is sent to the client.
type Error struct {
	Code    Code
	Message string
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Errorf returns an Error with a formatted message.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// invalidPrefix starts the message of every InvalidParameter error.
const invalidPrefix = "Invalid parameter: "

// Invalid returns an InvalidParameter error. By AWS's convention, the text is "NAME" or
// "NAME Reason: TEXT".
func Invalid(format string, args ...any) *Error {
	return Errorf(InvalidParameter, invalidPrefix+format, args...)
}

// InAttributes rewords the error of an attribute for CreateTopic and Subscribe, where AWS names the
// Attributes parameter first. Other errors are returned unchanged.
func InAttributes(err error) error {
	if e, ok := errors.AsType[*Error](err); ok && e.Code == InvalidParameter {
		return Invalid("Attributes Reason: %s", strings.TrimPrefix(e.Message, invalidPrefix))
	}
	return err
}
