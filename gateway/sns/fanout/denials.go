package fanout

import (
	"slices"
	"time"

	"sqsgate/internal/clock"
)

// A message that waits for a policy keeps the later ones from being judged. They must not get past a Deny that way, so a
// waiting worker remembers when its queue denied deliveries.

const (
	// maxDenials bounds that memory. The messages of a forgotten denial are judged by the present policy.
	maxDenials = 16
	// denialGap is the longest time between two sightings of different denials that count as one uninterrupted denial.
	denialGap = 3 * deniedRetry
)

// pastDenial is a period in which the subscribed queue had one set of policies that denied deliveries. Times are by the
// server's clock.
type pastDenial struct {
	Access
	from, to time.Time
	// lasted is the last time at which these policies, or those that followed without a gap, are known to have denied.
	lasted time.Time
}

// denials lists past denials, oldest first.
type denials []pastDenial

// note records that policies which have held since one time still denied deliveries at another.
func (ds *denials) note(access Access, since, seen time.Time) {
	list := *ds
	for i := range list {
		if seen.After(list[i].lasted) && seen.Sub(list[i].lasted) <= denialGap {
			list[i].lasted = seen
		}
	}

	to := seen.Add(-clock.Tolerance)
	switch last := len(list) - 1; {
	case !since.Before(to):
	case last >= 0 && since.Before(list[last].to):
		list[last].to = to
		list[last].lasted = seen
	default:
		list = append(list, pastDenial{Access: access, from: since, to: to, lasted: seen})
		*ds = slices.Delete(list, 0, max(0, len(list)-maxDenials))
	}
}

// outlasting returns the denial under which a message was published, if the message was still denied at the age of
// deniedAge. Otherwise it returns nil.
func (ds *denials) outlasting(p *Publication) *Access {
	for i := range *ds {
		d := &(*ds)[i]
		written := time.UnixMilli(p.Millis)
		due := written.Add(deniedAge)
		covers := !written.Before(d.from) && written.Before(d.to) && !d.lasted.Before(due)
		if covers && d.DeniedAt(written) && d.DeniedAt(due) {
			return &d.Access
		}
	}
	return nil
}
