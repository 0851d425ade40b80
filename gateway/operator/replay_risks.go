package operator

import (
	"cmp"
	"fmt"
)

const (
	// expiryMargin is the time that is allowed for confirming and starting a replay, in milliseconds.
	expiryMargin = 60_000
	// assumedRate is the assumed speed of a replay without a rate limit, in messages per second.
	assumedRate = 1000
)

// ReplayRisks sums up what a user should know before confirming a replay.
type ReplayRisks struct {
	// Copies counts the messages that an earlier replay has written, and MaybeMoved those that may have been
	// moved instead of deleted.
	Copies, MaybeMoved int64
	// Expiring counts the messages that retention can remove before the replay begins. MinRate is the lowest rate,
	// in messages per second, at which the replay reaches all other messages before retention removes them.
	Expiring, MinRate int64
}

// AddExpiry updates Expiring and MinRate for the nth message to resend, given its remaining retention time in milliseconds.
func (r *ReplayRisks) AddExpiry(n, left int64) {
	left -= expiryMargin
	if left <= 0 {
		r.Expiring++
		return
	}
	r.MinRate = max(r.MinRate, (n*1000+left-1)/left)
}

// overtaken reports whether retention will remove messages before the replay reaches them. rate is in
// messages per second; 0 = unlimited.
func (r *ReplayRisks) overtaken(rate int) bool { return r.MinRate > int64(cmp.Or(rate, assumedRate)) }

// Warnings describes the risks of a replay in sentences. The result is never nil.
func (r *ReplayRisks) Warnings(plan *ReplayPlan, rate int) []string {
	warnings := []string{}
	warn := func(applies bool, format string, args ...any) {
		if applies {
			warnings = append(warnings, fmt.Sprintf(format, args...))
		}
	}
	warn(r.Expiring > 0, "The retention period has ended, or ends within a minute, for %s. "+
		"The replay fails if they are removed before it reaches them. First raise the queue's YdbTopicRetentionSeconds or MessageRetentionPeriod, whichever ends sooner.", Share(r.Expiring, plan.Count))
	warn(r.overtaken(rate), "Retention will overtake the replay unless it sends at least %d messages per second. "+
		"Raise the rate, or the queue's YdbTopicRetentionSeconds or MessageRetentionPeriod, whichever ends sooner.", r.MinRate)
	warn(r.MaybeMoved > 0, "For %s, the queue no longer knows whether they were deleted or moved to another queue. "+
		"They are sent in either case, so dead letters and dropped duplicates can be among them.", Share(r.MaybeMoved, plan.Count))
	warn(r.Copies > 0, "An earlier replay wrote %s, and these copies are sent again too. "+
		"To leave them out, end the selection before that replay began.", Share(r.Copies, plan.Count))
	return warnings
}
