package apierr

import (
	"errors"
	"net/http"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/wire"
)

const (
	modelled = "com.amazonaws.sqs"        // namespace of errors in the SQS API model
	coral    = "com.amazon.coral.service" // namespace of errors of AWS's service framework
	legacy   = "AWS.SimpleQueueService."  // prefix of older Query error codes
	gone     = "The specified queue does not exist."
	goneWSDL = "The specified queue does not exist for this wsdl version."
)

// FaultOf maps an error kind to its names in both protocols, its HTTP status, and whether the
// sender is at fault.
func FaultOf(kind api.Kind) wire.Fault {
	sender := func(namespace, shape, code string, status int) wire.Fault {
		return wire.Fault{Namespace: namespace, Shape: shape, Code: code, Status: status, Sender: true}
	}

	faults := [api.Kinds]wire.Fault{
		api.InternalFailure:              {Namespace: coral, Shape: "InternalFailure", Code: "InternalError", Status: http.StatusInternalServerError},
		api.ServiceUnavailable:           {Namespace: coral, Shape: "ServiceUnavailableException", Code: "ServiceUnavailable", Status: http.StatusServiceUnavailable},
		api.RequestThrottled:             sender(modelled, "RequestThrottled", "RequestThrottled", http.StatusForbidden),
		api.UnsupportedOperation:         sender(modelled, "UnsupportedOperation", legacy+"UnsupportedOperation", http.StatusBadRequest),
		api.InvalidAction:                sender(coral, "UnknownOperationException", "InvalidAction", http.StatusBadRequest),
		api.UnknownOperation:             sender(coral, "UnknownOperationException", "InvalidAction", http.StatusNotFound),
		api.InvalidAddress:               sender(modelled, "InvalidAddress", "InvalidAddress", http.StatusNotFound),
		api.Serialization:                sender(coral, "SerializationException", "MalformedQueryString", http.StatusBadRequest),
		api.RequestTooLarge:              sender(coral, "RequestEntityTooLargeException", "RequestEntityTooLarge", http.StatusRequestEntityTooLarge),
		api.MethodNotAllowed:             sender(coral, "MethodNotAllowedException", "MethodNotAllowed", http.StatusMethodNotAllowed),
		api.MissingParameter:             sender(coral, "MissingRequiredParameterException", "MissingParameter", http.StatusBadRequest),
		api.InvalidParameterValue:        sender(coral, "InvalidParameterValueException", "InvalidParameterValue", http.StatusBadRequest),
		api.InvalidMessageContents:       sender(modelled, "InvalidMessageContents", "InvalidMessageContents", http.StatusBadRequest),
		api.InvalidAttributeName:         sender(modelled, "InvalidAttributeName", "InvalidAttributeName", http.StatusBadRequest),
		api.InvalidAttributeValue:        sender(modelled, "InvalidAttributeValue", "InvalidAttributeValue", http.StatusBadRequest),
		api.QueueDoesNotExist:            sender(modelled, "QueueDoesNotExist", legacy+"NonExistentQueue", http.StatusBadRequest),
		api.QueueNameExists:              sender(modelled, "QueueNameExists", "QueueAlreadyExists", http.StatusBadRequest),
		api.QueueDeletedRecently:         sender(modelled, "QueueDeletedRecently", legacy+"QueueDeletedRecently", http.StatusBadRequest),
		api.PurgeQueueInProgress:         sender(modelled, "PurgeQueueInProgress", legacy+"PurgeQueueInProgress", http.StatusForbidden),
		api.OverLimit:                    sender(modelled, "OverLimit", "OverLimit", http.StatusForbidden),
		api.ReceiptHandleIsInvalid:       sender(modelled, "ReceiptHandleIsInvalid", "ReceiptHandleIsInvalid", http.StatusBadRequest),
		api.MessageNotInflight:           sender(modelled, "MessageNotInflight", legacy+"MessageNotInflight", http.StatusBadRequest),
		api.EmptyBatchRequest:            sender(modelled, "EmptyBatchRequest", legacy+"EmptyBatchRequest", http.StatusBadRequest),
		api.TooManyEntriesInBatchRequest: sender(modelled, "TooManyEntriesInBatchRequest", legacy+"TooManyEntriesInBatchRequest", http.StatusBadRequest),
		api.BatchEntryIDsNotDistinct:     sender(modelled, "BatchEntryIdsNotDistinct", legacy+"BatchEntryIdsNotDistinct", http.StatusBadRequest),
		api.InvalidBatchEntryID:          sender(modelled, "InvalidBatchEntryId", legacy+"InvalidBatchEntryId", http.StatusBadRequest),
		api.BatchRequestTooLong:          sender(modelled, "BatchRequestTooLong", legacy+"BatchRequestTooLong", http.StatusBadRequest),
		api.ResourceNotFound:             sender(modelled, "ResourceNotFoundException", "ResourceNotFoundException", http.StatusNotFound),
		api.MissingAuthenticationToken:   sender(coral, "MissingAuthenticationTokenException", "MissingAuthenticationToken", http.StatusForbidden),
		api.IncompleteSignature:          sender(coral, "IncompleteSignatureException", "IncompleteSignature", http.StatusBadRequest),
		api.InvalidClientTokenID:         sender(coral, "UnrecognizedClientException", "InvalidClientTokenId", http.StatusForbidden),
		api.SignatureDoesNotMatch:        sender(coral, "InvalidSignatureException", "SignatureDoesNotMatch", http.StatusForbidden),
		api.AccessDenied:                 sender(coral, "AccessDeniedException", "AccessDenied", http.StatusForbidden),
	}

	if int(kind) >= len(faults) {
		kind = api.InternalFailure
	}
	return faults[kind]
}

// wording is the SQS or SNS error for one class of internal errors. Its text is a format string for the details that
// broker.Classify returns.
type wording struct {
	kind api.Kind
	text string
}

func sqsWording(class broker.Class) wording {
	return [broker.Classes]wording{
		broker.SharedConsumer: {api.UnsupportedOperation, "The consumer %s of the topic %s is a shared consumer, which YDB itself serves, so this server cannot receive its messages. " +
			"Choose another consumer with the queue name TOPIC@CONSUMER, or with the gateway's --consumer for all queues."},
		broker.ServerLimit:        {api.OverLimit, "A limit of this server has been reached: limits.%s is %s."},
		broker.DatabaseLimit:      {api.OverLimit, "The database has reached one of its limits: %s. Delete a queue, or have the limit raised."},
		broker.SchemaQuota:        {api.ServiceUnavailable, "The database's quota of schema operations is used up. Try again later."},
		broker.DiskFull:           {api.ServiceUnavailable, "The server's disk is full. Try again when space has been freed."},
		broker.NotFound:           {api.QueueDoesNotExist, gone},
		broker.Throttled:          {api.RequestThrottled, "The queue's partition cannot accept the message in time, and it was not stored. Try again later."},
		broker.Overloaded:         {api.ServiceUnavailable, "The queue is overloaded. Try again later."},
		broker.DeduplicationLimit: {api.RequestThrottled, "The gateway has no memory for the deduplication IDs of this rate (limits.deduplication_bytes), and the message was not stored. Try again later."},
		broker.InFlightLimit:      {api.OverLimit, "Too many messages are in flight for this queue."},
		broker.ReadOnly:           {api.UnsupportedOperation, "Messages cannot be sent to this queue: its topic is read-only, such as the changefeed of a table."},
		broker.MessageRejected:    {api.InvalidParameterValue, "The queue's topic rejected the message: %s."},
		broker.MetadataTooLarge:   {api.InvalidParameterValue, "One or more parameters are invalid. Reason: The combined size of the message's IDs and system attributes is too large."},
		broker.SettingsRejected:   {api.InvalidParameterValue, "The topic server rejects these settings: %s."},
		broker.PathRejected:       {api.InvalidParameterValue, "No topic can be created under this name: %s. A changefeed must exist before its queue."},
		broker.EntryRejected:      {api.InvalidParameterValue, "The topic server rejects these settings, or the name is in use by an object that is not a queue."},
		broker.AttributesRejected: {api.InvalidParameterValue, "The attributes are not valid: %s."},
		broker.ShardsRejected:     {api.InvalidAttributeValue, "Invalid value for the parameter YdbShards. Reason: %s"},
		broker.InvalidName:        {api.InvalidParameterValue, "Invalid queue name."},
		broker.Unavailable:        {api.ServiceUnavailable, "The queue is temporarily unavailable. Try again later."},
		broker.Internal:           {api.InternalFailure, "The request processing has failed because of an unknown error."},
	}[class]
}

// SQS converts any error to the error that an SQS client sees.
func SQS(err error) *api.Error { return worded(err, sqsWording) }

// worded converts err to the error that the client sees. API errors and signature errors keep their own message. Any
// other error is classified by the broker, and wordingOf supplies its kind and message.
func worded(err error, wordingOf func(broker.Class) wording) *api.Error {
	if known, ok := errors.AsType[*api.Error](err); ok {
		return known
	}
	if unsigned, ok := errors.AsType[*sigv4.Error](err); ok {
		return signatureError(unsigned)
	}
	class, details := broker.Classify(err)
	w := wordingOf(class)
	return api.Errorf(w.kind, w.text, details...)
}

// SQSFault converts e to its representation in the given format.
func SQSFault(e *api.Error, format wire.Format) wire.Fault {
	f := FaultOf(e.Kind)
	f.Message = e.Message
	if e.Kind == api.Serialization && format == wire.JSON {
		f.Code = "MalformedInput"
	}
	if e.Kind == api.QueueDoesNotExist && format != wire.JSON && e.Message == gone {
		f.Message = goneWSDL
	}
	return f
}

// OfHandle converts a consumer error about a receipt handle to an SQS error.
func OfHandle(err error, handle string, visibility int64) error {
	switch {
	case errors.Is(err, consumer.ErrHandle):
		return api.InvalidHandle(handle)
	case errors.Is(err, consumer.ErrOtherQueue):
		return api.OtherHandle(handle)
	case errors.Is(err, consumer.ErrExpired):
		return api.InvalidValue("ReceiptHandle", handle, "The receipt handle has expired.")
	case errors.Is(err, consumer.ErrGone):
		return api.InvalidValue("ReceiptHandle", handle, "Message does not exist or is not available for visibility timeout change.")
	case errors.Is(err, consumer.ErrTooLong):
		return api.TotalVisibility(visibility)
	}
	return err
}

// OfBatchHandle converts a consumer error about the receipt handle of a batch entry to an SQS error. As at AWS, a batch
// uses a different code and text than the single action for a deleted message or an expired visibility timeout.
func OfBatchHandle(err error, handle string, visibility int64) error {
	switch {
	case errors.Is(err, consumer.ErrGone):
		return api.Errorf(api.ReceiptHandleIsInvalid, "Message does not exist or is not available for visibility timeout change")
	case errors.Is(err, consumer.ErrExpired):
		return api.Errorf(api.ReceiptHandleIsInvalid, "The receipt handle has expired")
	}
	return OfHandle(err, handle, visibility)
}
