package load

import (
	"errors"
	"strings"

	"sqsgate/cmd/sqsload/sqs"
)

// definite reports whether an error proves that a send did not happen. A server error (5xx) or a
// broken connection does not. RequestThrottled always does.
func definite(err error) bool {
	f, ok := errors.AsType[*sqs.Failure](err)
	if !ok {
		return false
	}
	clientError := f.Status >= 400 && f.Status < 500
	return clientError || f.Code == throttled
}

// throttled is the error code of a send that was rejected because of load. Nothing of it may be stored.
const throttled = "RequestThrottled"

// partlyThrottled is the name under which reports count a batch that was stored in part, and otherwise throttled.
const partlyThrottled = "PartlyThrottled"

// isPartlyThrottled recognizes such a batch by the text of its error, because its code is that of an outage.
func isPartlyThrottled(err error) bool {
	f, ok := errors.AsType[*sqs.Failure](err)
	return ok && strings.HasPrefix(f.Code, "ServiceUnavailable") && strings.Contains(f.Message, "throttled")
}
