package fanout

import (
	"slices"
	"time"
)

// Denial is a period in which a queue's policies denied the deliveries of a subscription. The catalog stores it in this
// form. Times are Unix milliseconds by the server's clock.
type Denial struct {
	// Queue is the subscribed queue or the dead-letter queue, as the subscription names it.
	Queue string `json:"queue"`
	// Since is when the denial began, and Until when it ended. Until is 0 while it lasts.
	Since int64 `json:"since"`
	Until int64 `json:"until,omitempty"`
	// Checked, unless 0, is a later time at which a gateway found that the denial still lasted.
	Checked int64 `json:"checked,omitempty"`
	// Starts holds, by partition, the offset below which the queue is owed the messages. It is 0 for any other partition. If
	// Starts is nil, the queue is owed the messages that were written before Since.
	Starts map[int64]int64 `json:"starts,omitzero"`
	// Ends, unless nil, holds the partitions' end offsets at some time after Until.
	Ends map[int64]int64 `json:"ends,omitzero"`
}

// Lasts reports whether the denial has not ended.
func (d *Denial) Lasts() bool { return d.Until == 0 }

// IsBrief reports whether the denial has ended before any of its messages was DeniedAge old.
func (d *Denial) IsBrief() bool { return !d.Lasts() && d.Until-d.Since < DeniedAge.Milliseconds() }

// follows reports whether a message was published after a denial had begun. A timestamp from before the server's clock
// was set back does not prove that.
func (d *delivery) follows(p *Publication, denial *Denial) bool {
	if denial.Starts != nil {
		return p.Offset >= denial.Starts[d.partition]
	}
	return p.Millis >= denial.Since && !d.clock.IsFuture(time.UnixMilli(p.Millis))
}

// precedesDenial reports whether a message may have been published before the present denial of a queue began.
func (d *delivery) precedesDenial(p *Publication, to *Target) bool {
	return !d.follows(p, &to.Present)
}

// precedesNewDenial is like precedesDenial, but false once the denial is DeniedAge old.
func (d *delivery) precedesNewDenial(p *Publication, to *Target) bool {
	return d.isYoung(to.Present.Since) && d.precedesDenial(p, to)
}

// isYoung reports whether a time is less than DeniedAge ago. A time from before the server's clock was set back is not.
func (d *delivery) isYoung(millis int64) bool {
	at := time.UnixMilli(millis)
	return d.clock.Server().Sub(at) < DeniedAge && !d.clock.IsFuture(at)
}

// wasDeniedForGood reports whether a message was published during a past denial of a queue, and was still denied at the age of
// DeniedAge. Such a message is examined only now if it has waited behind another one, or after a crash.
func (d *delivery) wasDeniedForGood(p *Publication, to *Target) bool {
	return slices.ContainsFunc(to.Past, func(past Denial) bool {
		outlasted := p.Millis+DeniedAge.Milliseconds() <= past.Until && !d.clock.IsFuture(time.UnixMilli(past.Until))
		isLater := past.Ends != nil && p.Offset >= past.Ends[d.partition]
		return outlasted && !isLater && d.follows(p, &past)
	})
}
