package codec

import (
	"slices"
	"strings"
)

// maxReasonBytes bounds a stored Origin.Reason.
const maxReasonBytes = 256

// Origin says why an SNS subscription wrote a message to its dead-letter queue. Operators see it,
// and receivers do not.
type Origin struct {
	Subscription string // ARN
	Queue        string // name of the subscribed queue
	Reason       string
}

// Undelivered returns r with o added to its metadata. As with [Moved], an envelope makes room for it. If that is
// impossible, the parts of the origin that do not fit are omitted.
func Undelivered(r Record, o Origin) Record {
	reason := strings.ToValidUTF8(o.Reason[:min(len(o.Reason), maxReasonBytes)], "")
	r.Metadata = append(slices.Clip(r.Metadata),
		Item{Key: keyOriginSubscription, Value: []byte(o.Subscription)},
		Item{Key: keyOriginQueue, Value: []byte(o.Queue)},
		Item{Key: keyOriginReason, Value: []byte(reason)})
	return fit(r)
}

// OriginOf returns the origin that Undelivered gave a record, or the zero value.
func OriginOf(r Record) Origin {
	return Origin{Subscription: r.text(keyOriginSubscription), Queue: r.text(keyOriginQueue), Reason: r.text(keyOriginReason)}
}
