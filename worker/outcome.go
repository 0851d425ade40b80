package worker

import (
	"fmt"
	"time"
)

// Outcome tells the Worker how to settle a message. The zero value is [Unfinished].
type Outcome struct {
	kind   kind
	after  time.Duration // the delay of RetryAfter
	reason string        // of Wait. An error could make a comparison of outcomes panic.
}

type kind int

const (
	kindUnfinished kind = iota
	kindAck
	kindRetry
	kindRetryAfter
	kindDrop
	kindWait
)

func (k kind) String() string {
	switch k {
	case kindUnfinished:
	case kindAck:
		return "ack"
	case kindRetry:
		return "retry"
	case kindRetryAfter:
		return "retry_after"
	case kindDrop:
		return "drop"
	case kindWait:
		return "wait"
	}
	return "unfinished"
}

// String returns the name of the outcome, followed by its delay if it has one.
func (o Outcome) String() string {
	if o.kind == kindRetryAfter {
		return o.kind.String() + " " + o.after.String()
	}
	return o.kind.String()
}

// deletes reports whether o asks for a delete.
func (o Outcome) deletes() bool { return o.kind == kindAck || o.kind == kindDrop }

// Ack deletes the message.
func Ack() Outcome { return Outcome{kind: kindAck} }

// Wait says that the call has failed, for example because a database is down. The Worker logs reason, and the message
// is tried again after a pause, in the order of its FIFO group. That uses up no attempt, and holds up no other group.
// It also applies after Options.HandlerTimeout, because a dependency can hang.
//
// On sqsgate, the message pauses in the queue, for a time that grows from 0.1 to 8 seconds. Once all calls have failed
// for two seconds, the limit is one second. Any Worker may then receive the message, but new messages go first. While
// such retries fail, they get at most half of the handlers, and the excess pauses again.
// Under a redrive policy, pauses do use up attempts in the last quarter of the queue's retention, so that the message
// becomes a dead letter before it expires.
//
// Other servers cannot pause a message, so it keeps its lease and occupies a handler, which the messages of one batch
// share. There, a shutdown or a crash costs it an attempt, and so does the end of its lease, 12 hours after the
// receive.
//
// Once ten calls in a row have returned Wait, over at least two seconds, the Worker assumes an outage. They may all
// have the same message. Calls of a [BulkHandler] with several messages do not count. The Worker then tries one message
// per second, until a call has another outcome.
func Wait(reason error) Outcome {
	return Outcome{kind: kindWait, reason: fmt.Sprint(reason)}
}

// Retry makes the message visible immediately, by setting its visibility timeout to 0.
func Retry() Outcome { return Outcome{kind: kindRetry} }

// RetryAfter makes the message visible after d, rounded up to whole seconds. SQS keeps a
// message in flight for at most 12 hours after the receive, so a longer delay is
// shortened and a warning is logged. If d is zero or negative, it is the same as [Retry].
//
// The message stays in flight during the delay, and a standard queue cannot tell it from a
// running job. With fair queuing, a few long delays can therefore hold back the other
// messages of the same group, for as long as other groups keep the workers busy. To back
// off without that effect, send the message again with its MessageGroupId and a
// DelaySeconds of up to 15 minutes, and then return [Ack]. The copy has a new receive count,
// so count the attempts in a message attribute, and dead-letter the last copy yourself.
func RetryAfter(d time.Duration) Outcome {
	if d <= 0 {
		return Retry()
	}
	return Outcome{kind: kindRetryAfter, after: d}
}

// Drop discards a message that no retry can help. The message is deleted, unless the
// queue has a redrive policy and ApproximateReceiveCount has reached maxReceiveCount. In
// that case it is made visible, and the next receive moves it to the dead-letter queue.
// To dead-letter every failed message, set maxReceiveCount to 1 or return [Retry].
//
// If the receive count is already above maxReceiveCount, the queue is evidently not
// moving the message, so Drop deletes it and logs a warning. This happens when the
// dead-letter queue no longer exists, and in a dead-letter queue with its own redrive
// policy, where the count continues from the source queue. A change of the policy takes
// effect within Options.Refresh.
func Drop() Outcome { return Outcome{kind: kindDrop} }

// Unfinished leaves the message in flight until its visibility timeout expires. The
// Worker stops renewing the lease and makes no call to SQS.
func Unfinished() Outcome { return Outcome{kind: kindUnfinished} }
