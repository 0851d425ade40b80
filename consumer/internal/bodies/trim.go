package bodies

import (
	"cmp"
	"math"
	"slices"
)

const (
	// loanTime is how long a response stays borrowed, ms.
	loanTime = 1000
	// maxWaste bounds the bytes that the loans of a Share hold of messages that have left it. Delivery in offset
	// order wastes at most one response.
	maxWaste = 8 << 20
	// slackShare: an eviction frees one part in this many of the quota, so that the next responses need none.
	// It ranks all messages, so each new message costs this many rankings while the Share is full.
	slackShare = 8
	// maxRanked bounds the messages that one eviction examines, because the user of the Share waits for it.
	maxRanked = 1 << 16
	// An empty map with room for more than retainedEntries is replaced, at most once in renewInterval ms.
	retainedEntries = 64
	renewInterval   = 1000
)

// Pinned is the wait of a message that must not be evicted, even if the Share then exceeds its quota.
const Pinned = math.MinInt64

// Order tells how long it will be until a message is needed, in any unit, and whether it may be needed at all. It is
// called in offset order, and must not use the Share. Of two messages with the same wait, the first is needed sooner.
// A Share with more than maxRanked messages calls it only for some of them, which include those with the highest offsets.
type Order func(offset int64) (wait int64, live bool)

// Trim evicts messages if the Share must shrink, and returns the ascending offsets of the live ones among them. Only then
// does it call order. It also ends the loans that are old or wasteful. now is in ms.
func (s *Share) Trim(now int64, order func() Order) (evicted []int64) {
	var ordered Order
	quota := s.quota.Swap(noQuota)
	if quota != noQuota && s.used.Load() > quota {
		ordered = order()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unfinished = false
	if ordered != nil {
		evicted = s.evict(quota, ordered)
	}
	s.endLoans(now, ordered != nil)
	if len(s.messages) == 0 && s.peak > retainedEntries && now >= s.renewed+renewInterval {
		s.messages = make(map[int64]entry) // A map never shrinks by itself.
		s.index = make(index)
		s.peak = 0
		s.loans = nil
		s.renewed = now
	}
	return evicted
}

// Due returns when Trim must be called next, ms.
func (s *Share) Due() (int64, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unfinished {
		return 0, true
	}
	if len(s.loans) == 0 {
		return 0, false
	}
	return s.loans[0].since + loanTime, true
}

type candidate struct{ offset, wait, bytes int64 }

// evict keeps the messages that are needed soonest. s.mu is held.
//
// A large Share chooses only among its highest offsets, where a backlog is needed last. It keeps the better half of those,
// and leaves the rest of its excess to the next Trim. Successive evictions search the other offsets for dead messages.
func (s *Share) evict(quota int64, order Order) (evicted []int64) {
	count := len(s.messages)
	large := count > maxRanked
	blocks := s.index.blocks()
	if large {
		var lower []int64
		lower, blocks = s.index.splitLast(blocks, maxRanked/2)
		s.dropSomeDead(lower, order)
	}

	candidates := s.rank(s.index.offsets(blocks), order)
	var ranked int64
	for _, c := range candidates {
		ranked += c.bytes
	}

	total := ranked
	slack := quota / slackShare
	if large {
		total = s.used.Load() - s.waste
		slack = min(slack, ranked/slackShare)
		candidates = candidates[len(candidates)/2:]
	}

	for _, c := range slices.Backward(candidates) {
		if total <= quota-slack || c.wait == Pinned {
			break
		}
		e := s.messages[c.offset]
		s.drop(&e)
		total -= c.bytes
		evicted = append(evicted, c.offset)
	}

	if total > quota {
		s.quota.CompareAndSwap(noQuota, quota) // The next Trim may find fewer messages pinned.
		s.unfinished = large && len(s.messages) < count
	}
	slices.Sort(evicted)
	return evicted
}

// dropSomeDead drops the messages that are not live in a part of the blocks. The next call takes the part below. s.mu is held.
func (s *Share) dropSomeDead(blocks []int64, order Order) {
	if end, _ := slices.BinarySearch(blocks, s.checked); end > 0 {
		blocks = blocks[:end]
	}
	_, part := s.index.splitLast(blocks, maxRanked/2)
	s.checked = part[0]

	for _, offset := range s.index.offsets(part) {
		if _, live := order(offset); !live {
			e := s.messages[offset]
			s.drop(&e)
		}
	}
}

// rank drops the messages at the ascending offsets that are not live, and returns the others in the order in which they
// are needed. s.mu is held.
func (s *Share) rank(offsets []int64, order Order) []candidate {
	ranked := make([]candidate, 0, len(offsets))
	for _, offset := range offsets {
		e := s.messages[offset]
		wait, live := order(offset)
		if !live {
			s.drop(&e)
			continue
		}
		ranked = append(ranked, candidate{offset: offset, wait: wait, bytes: e.bytes})
	}

	slices.SortFunc(ranked, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.wait, b.wait), cmp.Compare(a.offset, b.offset))
	})
	return ranked
}

// endLoans copies the remaining messages of the loans that are old or wasteful, or of all. s.mu is held.
func (s *Share) endLoans(now int64, all bool) {
	ended := 0
	for _, l := range s.loans {
		if !all && l.used > 0 && now < l.since+loanTime && s.waste <= maxWaste {
			break
		}
		for i := range l.Messages {
			if e := s.messages[l.Messages[i].Offset]; e.loan == l {
				s.messages[e.Offset] = entry{Message: Detach(&e.Message), bytes: e.bytes}
			}
		}
		copied := l.used
		s.repay(l)
		s.charge(copied)
		ended++
	}
	s.loans = slices.Delete(s.loans, 0, ended)
}
