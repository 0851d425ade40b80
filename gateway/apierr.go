package gateway

import (
	"context"
	"errors"
	"net/http"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/internal/broker"
	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/wire"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

const (
	modelled = "com.amazonaws.sqs"        // namespace of errors in the SQS API model
	coral    = "com.amazon.coral.service" // namespace of errors of AWS's service framework
	legacy   = "AWS.SimpleQueueService."  // prefix of older Query error codes
	gone     = "The specified queue does not exist."
	goneWSDL = "The specified queue does not exist for this wsdl version."
)

// faultOf maps an error kind to its names in both protocols, its HTTP status, and whether the
// sender is at fault.
func faultOf(kind api.Kind) wire.Fault {
	sender := func(namespace, shape, code string, status int) wire.Fault {
		return wire.Fault{Namespace: namespace, Shape: shape, Code: code, Status: status, Sender: true}
	}
	switch kind {
	case api.InternalFailure:
	case api.ServiceUnavailable:
		return wire.Fault{Namespace: coral, Shape: "ServiceUnavailableException", Code: "ServiceUnavailable", Status: http.StatusServiceUnavailable}
	case api.RequestThrottled:
		return sender(modelled, "RequestThrottled", "RequestThrottled", http.StatusForbidden)
	case api.UnsupportedOperation:
		return sender(modelled, "UnsupportedOperation", legacy+"UnsupportedOperation", http.StatusBadRequest)
	case api.InvalidAction:
		return sender(coral, "UnknownOperationException", "InvalidAction", http.StatusBadRequest)
	case api.UnknownOperation:
		return sender(coral, "UnknownOperationException", "InvalidAction", http.StatusNotFound)
	case api.InvalidAddress:
		return sender(modelled, "InvalidAddress", "InvalidAddress", http.StatusNotFound)
	case api.Serialization:
		return sender(coral, "SerializationException", "MalformedQueryString", http.StatusBadRequest)
	case api.RequestTooLarge:
		return sender(coral, "RequestEntityTooLargeException", "RequestEntityTooLarge", http.StatusRequestEntityTooLarge)
	case api.MethodNotAllowed:
		return sender(coral, "MethodNotAllowedException", "MethodNotAllowed", http.StatusMethodNotAllowed)
	case api.MissingParameter:
		return sender(coral, "MissingRequiredParameterException", "MissingParameter", http.StatusBadRequest)
	case api.InvalidParameterValue:
		return sender(coral, "InvalidParameterValueException", "InvalidParameterValue", http.StatusBadRequest)
	case api.InvalidMessageContents:
		return sender(modelled, "InvalidMessageContents", "InvalidMessageContents", http.StatusBadRequest)
	case api.InvalidAttributeName:
		return sender(modelled, "InvalidAttributeName", "InvalidAttributeName", http.StatusBadRequest)
	case api.InvalidAttributeValue:
		return sender(modelled, "InvalidAttributeValue", "InvalidAttributeValue", http.StatusBadRequest)
	case api.QueueDoesNotExist:
		return sender(modelled, "QueueDoesNotExist", legacy+"NonExistentQueue", http.StatusBadRequest)
	case api.QueueNameExists:
		return sender(modelled, "QueueNameExists", "QueueAlreadyExists", http.StatusBadRequest)
	case api.QueueDeletedRecently:
		return sender(modelled, "QueueDeletedRecently", legacy+"QueueDeletedRecently", http.StatusBadRequest)
	case api.PurgeQueueInProgress:
		return sender(modelled, "PurgeQueueInProgress", legacy+"PurgeQueueInProgress", http.StatusForbidden)
	case api.OverLimit:
		return sender(modelled, "OverLimit", "OverLimit", http.StatusForbidden)
	case api.ReceiptHandleIsInvalid:
		return sender(modelled, "ReceiptHandleIsInvalid", "ReceiptHandleIsInvalid", http.StatusBadRequest)
	case api.MessageNotInflight:
		return sender(modelled, "MessageNotInflight", legacy+"MessageNotInflight", http.StatusBadRequest)
	case api.EmptyBatchRequest:
		return sender(modelled, "EmptyBatchRequest", legacy+"EmptyBatchRequest", http.StatusBadRequest)
	case api.TooManyEntriesInBatchRequest:
		return sender(modelled, "TooManyEntriesInBatchRequest", legacy+"TooManyEntriesInBatchRequest", http.StatusBadRequest)
	case api.BatchEntryIDsNotDistinct:
		return sender(modelled, "BatchEntryIdsNotDistinct", legacy+"BatchEntryIdsNotDistinct", http.StatusBadRequest)
	case api.InvalidBatchEntryID:
		return sender(modelled, "InvalidBatchEntryId", legacy+"InvalidBatchEntryId", http.StatusBadRequest)
	case api.BatchRequestTooLong:
		return sender(modelled, "BatchRequestTooLong", legacy+"BatchRequestTooLong", http.StatusBadRequest)
	case api.ResourceNotFound:
		return sender(modelled, "ResourceNotFoundException", "ResourceNotFoundException", http.StatusNotFound)
	case api.MissingAuthenticationToken:
		return sender(coral, "MissingAuthenticationTokenException", "MissingAuthenticationToken", http.StatusForbidden)
	case api.IncompleteSignature:
		return sender(coral, "IncompleteSignatureException", "IncompleteSignature", http.StatusBadRequest)
	case api.InvalidClientTokenID:
		return sender(coral, "UnrecognizedClientException", "InvalidClientTokenId", http.StatusForbidden)
	case api.SignatureDoesNotMatch:
		return sender(coral, "InvalidSignatureException", "SignatureDoesNotMatch", http.StatusForbidden)
	case api.AccessDenied:
		return sender(coral, "AccessDeniedException", "AccessDenied", http.StatusForbidden)
	}
	return wire.Fault{Namespace: coral, Shape: "InternalFailure", Code: "InternalError", Status: http.StatusInternalServerError}
}

// outward converts any error to the error that the client sees. An unknown error
// becomes an InternalFailure that does not reveal its cause.
func outward(err error) *api.Error {
	var known *api.Error
	var unsigned *sigv4.Error
	var shared *catalog.SharedConsumerError
	var limit *catalog.LimitError
	switch {
	case errors.As(err, &known):
		return known
	case errors.As(err, &unsigned):
		return signatureError(unsigned)
	case errors.As(err, &shared):
		return api.Errorf(api.UnsupportedOperation, "The consumer %s of the topic %s is a shared consumer, which YDB itself serves, so this server cannot receive its messages. "+
			"Choose another consumer with the queue name TOPIC@CONSUMER, or with the gateway's --consumer for all queues.", shared.Consumer, shared.Topic)
	case errors.As(err, &limit):
		return api.Errorf(api.OverLimit, "A limit of this server has been reached: limits.%s is %d.", limit.Limit, limit.Value)
	case errors.Is(err, catalog.ErrDatabaseLimit):
		return api.Errorf(api.OverLimit, "The database has reached one of its limits: %s. Delete a queue, or have the limit raised.", rejectionReason(err))
	case ydb.OverSchemaQuota(err):
		return api.Errorf(api.ServiceUnavailable, "The database's quota of schema operations is used up. Try again later.")
	case errors.Is(err, catalog.ErrNotFound), broker.IsGone(err):
		return &api.Error{Kind: api.QueueDoesNotExist, Message: gone}
	case errors.Is(err, partition.ErrThrottled):
		return api.Errorf(api.RequestThrottled, "The queue's partition cannot accept the message in time, and it was not stored. Try again later.")
	case errors.Is(err, partition.ErrOverloaded):
		return api.Errorf(api.ServiceUnavailable, "The queue is overloaded. Try again later.")
	case errors.Is(err, consumer.ErrThrottled):
		return api.Errorf(api.RequestThrottled, "The queue has reached its limit of deduplication IDs. Try again later.")
	case errors.Is(err, consumer.ErrOverLimit):
		return api.Errorf(api.OverLimit, "Too many messages are in flight for this queue.")
	case errors.Is(err, partition.ErrReadOnly):
		return api.Errorf(api.UnsupportedOperation, "Messages cannot be sent to this queue: its topic is read-only, such as the changefeed of a table.")
	case errors.Is(err, partition.ErrRefused):
		return api.Errorf(api.InvalidParameterValue, "The queue's topic rejected the message: %s.", rejectionReason(err))
	case errors.Is(err, codec.ErrMetadataTooLarge):
		return api.Errorf(api.InvalidParameterValue, "One or more parameters are invalid. Reason: The combined size of the message's IDs and system attributes is too large.")
	case errors.Is(err, catalog.ErrRefused) && ydb.SettingsRefused(err):
		return api.Errorf(api.InvalidParameterValue, "The topic server rejects these settings: %s.", rejectionReason(err))
	case errors.Is(err, catalog.ErrRefused) && ydb.Missing(err):
		return api.Errorf(api.InvalidParameterValue, "No topic can be created under this name: %s. A changefeed must exist before its queue.", rejectionReason(err))
	case errors.Is(err, catalog.ErrRefused):
		return api.Errorf(api.InvalidParameterValue, "The topic server rejects these settings, or the name is in use by an object that is not a queue.")
	case errors.Is(err, catalog.ErrInvalidName):
		return api.Errorf(api.InvalidParameterValue, "Invalid queue name.")
	case errors.Is(err, catalog.ErrUnavailable), errors.Is(err, consumer.ErrUnavailable), errors.Is(err, consumer.ErrMoved), errors.Is(err, partition.ErrUnavailable), errors.Is(err, partition.ErrDenied),
		errors.Is(err, consumer.ErrInDoubt), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return api.Errorf(api.ServiceUnavailable, "The queue is temporarily unavailable. Try again later.")
	}
	return api.Errorf(api.InternalFailure, "The request processing has failed because of an unknown error.")
}

// rejectionReason returns the topic server's reason for rejecting a request, shortened for display.
func rejectionReason(err error) string {
	var status *ydb.Error
	if !errors.As(err, &status) || status.Issues == "" {
		return "the topic's codecs or limits do not allow it"
	}
	const most = 200
	if len(status.Issues) > most {
		return status.Issues[:most] + "..."
	}
	return status.Issues
}

// fault converts e to its representation in the given format.
func fault(e *api.Error, format wire.Format) wire.Fault {
	f := faultOf(e.Kind)
	f.Message = e.Message
	if e.Kind == api.Serialization && format == wire.JSON {
		f.Code = "MalformedInput"
	}
	if e.Kind == api.QueueDoesNotExist && format != wire.JSON && e.Message == gone {
		f.Message = goneWSDL
	}
	return f
}

// handleError converts a consumer error about a receipt handle to an SQS error.
func handleError(err error, handle string, visibility int64) error {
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

// entryError is handleError for a batch entry. As recorded at AWS, a batch uses a different code
// and text than the single action for a deleted message or an expired lease.
func entryError(err error, handle string, visibility int64) error {
	switch {
	case errors.Is(err, consumer.ErrGone):
		return api.Errorf(api.ReceiptHandleIsInvalid, "Message does not exist or is not available for visibility timeout change")
	case errors.Is(err, consumer.ErrExpired):
		return api.Errorf(api.ReceiptHandleIsInvalid, "The receipt handle has expired")
	}
	return handleError(err, handle, visibility)
}
