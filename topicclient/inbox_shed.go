package topicclient

import "time"

// shedAfter is how long a partition's first message must have waited before the partition loses its part of a full
// buffer. What a slow partition keeps must also last that long.
const shedAfter = 5 * time.Second

// stuckAfter is how long a call of a handler may take before it counts as failing.
const stuckAfter = time.Minute

// shed makes room in a full buffer for the partitions whose handlers have nothing to do, and returns the partitions
// that lose messages for that. The server has one flow control for all partitions, so the only way past the messages of
// a partition that is held up is to discard them, and to read them again in the next session.
func (in *inbox) shed() (partitions []int64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.memory < in.limit || len(in.busy) >= in.concurrency {
		return nil
	}

	var open int64
	var idle, starved, failing bool
	for _, a := range in.assigned {
		if a.complete() || a.stopping {
			continue
		}
		open++
		failing = failing || a.failing()
		if len(a.queue) == 0 && !a.ended() && !a.truncated && !a.blocked() {
			idle = true
			starved = starved || in.hasUnread(a)
		}
	}

	share := in.limit / 2 / max(1, open)
	for _, a := range in.assigned {
		if len(a.queue) == 0 || time.Since(a.queue[0].chunk.arrived) < shedAfter {
			continue
		}
		// An idle partition may just have no messages. Only a failure, which can last, is worth finding that out.
		heldUp := failing && (a.failing() || a.blocked())
		if worthwhile := (idle && heldUp) || (starved && a.claimFits(share) && a.outlasts(share)); !worthwhile {
			continue
		}
		before := len(a.queue)
		in.resize(a, func() { a.truncate(share) })
		if len(a.queue) < before {
			partitions = append(partitions, a.partition)
		}
	}
	in.notify()
	return partitions
}

// hasUnread reports whether a partition is known to have messages that are not in the buffer. Its offsets prove nothing if
// it has stayed silent before, because the server skips the messages before the consumer's start time.
func (in *inbox) hasUnread(a *assignment) bool {
	offset, wasSilent := in.silentAt[a.partition]
	stillSilent := wasSilent && offset == a.received
	return len(a.inSDK) > 0 || (a.received < a.endAtStart && !stillSilent)
}

// failing reports whether the partition's handler returns errors, or does not return.
func (a *assignment) failing() bool {
	return a.failures > 0 || (a.claimed > 0 && time.Since(a.claimedAt) >= stuckAfter)
}

// claimFits reports whether the running batch takes at most the given memory. Otherwise, the partition would keep nothing
// for its next batch, and all partitions would pause for a new session after every batch.
func (a *assignment) claimFits(memory int64) bool {
	for _, e := range a.queue[:a.claimed] {
		memory -= int64(e.size) + fetchedOverhead
	}
	return memory >= 0
}

// outlasts reports whether messages of the given memory take the partition longer than shedAfter, at its recent rate.
func (a *assignment) outlasts(memory int64) bool {
	oldest := a.queue[0].chunk
	perSecond := float64(a.progress-oldest.progress) / time.Since(oldest.arrived).Seconds()
	return perSecond*shedAfter.Seconds() <= float64(memory)
}

func (in *inbox) setConcurrency(n int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.concurrency = n
}
