package apierr

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker"
	"sqsgate/partition"
)

func TestEveryClassIsWorded(t *testing.T) {
	t.Parallel()
	for class := range broker.Classes {
		sqs, sns := sqsWording(class), snsWording(class)
		if sqs.text == "" || (sqs.kind == api.InternalFailure) != (class == broker.Internal) {
			t.Errorf("class %d is %+v", class, sqs)
		}
		if strings.HasPrefix(sns.text, "The queue") || strings.Count(sns.text, "%") != strings.Count(sqs.text, "%") {
			t.Errorf("class %d is %q in SNS and %q in SQS", class, sns.text, sqs.text)
		}
	}
}

func TestSNSFaults(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]string{
		consumer.ErrMoved:       "503 ServiceUnavailable The topic is temporarily unavailable. Try again later.",
		partition.ErrOverloaded: "503 ServiceUnavailable The topic is overloaded. Try again later.",
		partition.ErrThrottled:  "400 Throttling The topic's partition cannot accept the message in time, and it was not stored. Try again later.",
		consumer.ErrThrottled:   "400 Throttling The gateway has no memory for the deduplication IDs of this rate (limits.deduplication_bytes), and the message was not stored. Try again later.",
		partition.ErrRejected:   "400 InvalidParameter Invalid parameter: The YDB topic rejected the message: the topic's codecs or limits do not allow it.",
		partition.ErrTopicGone:  "404 NotFound Topic does not exist",
		errors.New("secret"):    "500 InternalError The request processing has failed because of an unknown error.",
	} {
		if f := SNSFault(err, "sns:Publish"); fmt.Sprint(f.Status, " ", f.Code, " ", f.Message) != want {
			t.Errorf("%v is %+v, want %s", err, f, want)
		}
	}
}
