package apierr

import (
	"cmp"
	"errors"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/wire"
	"sqsgate/internal/ydb"
)

// snsWording returns the SNS error for a broker.Class. Classes without an SNS-specific message use the SQS one.
func snsWording(class broker.Class) wording {
	w := sqsWording(class)
	w.text = cmp.Or([broker.Classes]string{
		broker.Unavailable:        "The topic is temporarily unavailable. Try again later.",
		broker.Overloaded:         "The topic is overloaded. Try again later.",
		broker.Throttled:          "The topic's partition cannot accept the message in time, and it was not stored. Try again later.",
		broker.DeduplicationLimit: "The gateway has no memory for the deduplication IDs of this rate (limits.deduplication_bytes), and the message was not stored. Try again later.",
		broker.MessageRejected:    "The YDB topic rejected the message: %s.",
	}[class], w.text)
	return w
}

// SNSFault converts any error of an action to the error that an SNS client sees.
func SNSFault(err error, action string) wire.Fault {
	sender := func(code sns.Code, message string) wire.Fault {
		return wire.Fault{Code: string(code), Status: code.Status(), Sender: true, Message: message}
	}
	if e, ok := errors.AsType[*sns.Error](err); ok {
		return sender(e.Code, e.Message)
	}
	if errors.Is(err, catalog.ErrRejected) && !errors.As(err, new(*ydb.Error)) { // the catalog's own text names the cause
		return sender(sns.InvalidParameter, sns.Invalid("%s", strings.TrimPrefix(err.Error(), catalog.ErrRejected.Error()+": ")).Message)
	}
	e := worded(err, snsWording)
	kind := e.Kind
	message := e.Message
	switch {
	case errors.Is(err, broker.ErrUndelivered):
		e.Message = "Messages that were published earlier are still being delivered, so nothing was removed. Try again later. " +
			"If a subscription cannot catch up, first stop the publishers, or give it a filter policy that matches nothing. " +
			"To discard its messages, delete its queue and its dead-letter queue."
	case kind == api.QueueDoesNotExist:
		return sender(sns.NotFound, "Topic does not exist")
	case kind == api.AccessDenied:
		return sender(sns.AuthorizationError, message)
	case kind == api.RequestThrottled:
		return sender(sns.Throttling, message)
	case kind == api.OverLimit && action == "sns:Subscribe":
		return sender(sns.SubscriptionLimitExceeded, message)
	case kind == api.OverLimit:
		return sender(sns.TopicLimitExceeded, message)
	case kind == api.InvalidParameterValue, kind == api.UnsupportedOperation:
		return sender(sns.InvalidParameter, sns.Invalid("%s", message).Message)
	}
	f := FaultOf(e.Kind)
	f.Message = e.Message
	return f
}
