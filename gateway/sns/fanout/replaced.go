package fanout

import "sqsgate/gateway/sns/filter"

// Replaced holds settings that a subscription had before a change. They still apply to the messages that were published
// under them.
type Replaced struct {
	*Settings
	// Ends holds, by partition, the offset after the last of these messages.
	Ends map[int64]int64
}

// settingsOf returns the settings under which a message was published.
func (d *delivery) settingsOf(p *Publication) *Settings {
	if p.Offset < d.replacedBelow {
		for _, r := range d.settings.Replaced {
			if p.Offset < r.Ends[d.partition] {
				return r.Settings
			}
		}
	}
	return d.settings
}

// firstOffset returns the offset from which no replaced settings apply to the messages of a partition.
func (s *Settings) firstOffset(partition int64) (first int64) {
	for _, r := range s.Replaced {
		first = max(first, r.Ends[partition])
	}
	return first
}

// filtersBy reports whether one policy applies to all messages of a partition at the offsets [from, to).
func (s *Settings) filtersBy(policy *filter.Policy, partition, from, to int64) bool {
	for _, r := range s.Replaced {
		end := r.Ends[partition]
		if from < min(end, to) && !r.Filter.Equal(policy) {
			return false
		}
		from = max(from, end)
	}
	return from >= to || s.Filter.Equal(policy)
}

// format gives a step its record for the subscribed queue, or the reason why there is none. A message keeps the format
// under which it was published, unless the queue rejects that.
func (d *delivery) format(p *Publication, to *Target, s *step) {
	published := d.settingsOf(p)
	if published.Raw != d.settings.Raw && !d.rejected[p.Offset].formerFormat {
		s.record, s.reason = published.Record(d.numbered(p), to.Queue)
		s.former = s.reason == nil
	}
	if !s.former {
		s.record, s.reason = d.settings.Record(d.numbered(p), to.Queue)
	}
}
