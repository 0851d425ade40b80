package console

import "time"

// The methods in this file diagnose why a queue is throttled, for scaling.Advice. YDB has no
// statistics per message group or producer, so they use the bytes written to each partition in the last minute.

const (
	// The load is uneven if the busiest partition has over unevenRatio times the bytes of the idlest one, and over
	// overloadRatio times the bytes expected from the size of its key range.
	unevenRatio   = 4
	overloadRatio = 1.5
	// splitPatience is how long a split may take to happen once a partition is overloaded. A YDB partition
	// requests a split at most once a minute.
	splitPatience = time.Minute
	// rateSpan is the window over which the server averages a partition's write rate.
	rateSpan = time.Minute
	// lowestServerRate is the lowest number of FIFO messages per second to which YDB limits a partition.
	lowestServerRate = 500
	// leastMessageBytes is a lower bound on the size of a FIFO message, including its metadata.
	leastMessageBytes = 100
)

// uneven reports whether the load is concentrated on a few keys, while another partition has room.
func (s *scaling) uneven() bool {
	overloaded := float64(s.BusiestBytes) > overloadRatio*s.BusiestShare*float64(s.Bytes)
	return !s.JustSplit && overloaded && s.BusiestBytes > unevenRatio*s.IdlestBytes
}

// OneProducer reports whether the busiest partition has exceeded the split threshold, and yet has not split. YDB
// splits only a partition with at least two producers, so the load must come from one producer, such as a single
// message group.
func (s *scaling) OneProducer() bool {
	if !s.settled() || s.BusiestBytes < s.SplitBytes {
		return false
	}

	// If the write quota is not enforced, a burst above the quota raises the average write rate, but does not
	// count toward a split.
	averageCoversWindow := s.SplitWindow <= rateSpan && !s.WriteSpeedOff
	return averageCoversWindow || s.heldBackFor >= max(s.SplitWindow, splitPatience)
}

// belowLowestThreshold reports whether messages are too small to cause a partition split: even at its
// messages-per-second limit, a partition writes fewer bytes than the lowest split threshold that the gateway can set.
func (s *scaling) belowLowestThreshold() bool {
	return s.atMessageRate() && !s.JustSplit && s.bytesAtMessageRate() < s.LowestSplitBytes
}

// belowForeignThreshold reports whether messages are too small to cause a partition split, even at the
// messages-per-second limit, in a topic whose split threshold the gateway does not manage.
func (s *scaling) belowForeignThreshold() bool {
	managed := s.LowestSplitBytes > 0
	return !managed && s.atMessageRate() && !s.JustSplit && s.bytesAtMessageRate() < s.SplitBytes
}

// staysBelowThreshold reports whether sends have long been throttled although no partition writes enough bytes to split.
//
// If the messages-per-second limit throttles them, the gateway has not lowered the split threshold: either one hot
// message group makes a split useless, or the change failed. Frequent short bursts look the same. If another limit
// throttles them, the server accepts less than the configured write quota.
func (s *scaling) staysBelowThreshold() bool {
	return s.settled() && s.heldBackFor >= splitPatience && s.BusiestBytes < s.SplitBytes
}

// settled reports whether the topic can split, and has had the time to do so since it last changed.
func (s *scaling) settled() bool {
	return !s.AtMaximum() && !s.JustSplit && s.unchangedFor >= splitPatience
}

// bytesAtMessageRate returns a lower bound on the bytes per second that a partition writes at its messages-per-second
// limit. The server's one-minute average alone would be far too low when traffic has just begun.
func (s *scaling) bytesAtMessageRate() int64 {
	return max(s.BusiestBytes, min(s.FIFORate, lowestServerRate)*leastMessageBytes)
}
