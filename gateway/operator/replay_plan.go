package operator

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

const (
	// MaxPlanGaps limits the number of gaps between a ReplayPlan's offset ranges. A plan has at most that
	// many ranges, plus one per partition.
	MaxPlanGaps = 1000
	// maxPlanBytes bounds the size of an encoded ReplayPlan, which the catalog stores.
	maxPlanBytes = 64 << 10
	planVersion  = 1

	// The flags of an encoded ReplayPlan.
	traitDoubtful, traitJoined = 1, 2
	// The flags of an encoded range.
	flagPartition, flagFinished, flagBits = 1, 2, 2
)

var errPlan = errors.New("it does not come from the preview of a replay")

// ErrScattered means that a ReplayPlan cannot hold a selection without also covering matching messages that are still in
// the queue. A replay would send those that a worker deletes meanwhile, and count them in place of missing ones.
var ErrScattered = errors.New("the selected messages form more than 1000 separate ranges among matching messages that are still in the queue; " +
	"add the search conditions by which they were deleted, replay shorter periods, or let the workers finish the older messages first")

// ReplayPlan restricts a replay, which resends deleted messages, to the messages that the user has previewed. It holds
// their offset ranges. A message is resent only if it lies in a range and matches the user's filter. The catalog's
// FORMAT.md describes the encoding.
type ReplayPlan struct {
	// Incarnation distinguishes the queue from an earlier one of the same name.
	Incarnation uint64
	// Since and Until are the selection's time range, and Conditions is a checksum of its other filters.
	Since, Until int64
	Conditions   uint32
	// Count is the number of messages to resend. Unbound is an upper bound on the undeleted messages that the ranges also
	// cover, because Compact has merged ranges. A replay must not start unless it is 0; see ErrScattered.
	Count, Unbound int64
	// Doubtful means that some of the messages may have been moved to another queue instead of deleted.
	Doubtful bool

	joined bool          // Compact has merged ranges
	ranges []offsetRange // ascending
}

// offsetRange is the offsets [from, to) of a partition.
type offsetRange struct {
	partition, from, to int64
	// afterFinished means that the gap before this range held no pending message that matches the filter. It is then safe to
	// merge the range with the previous one: no message in the gap can be deleted later and be resent by mistake.
	afterFinished bool
}

// Add appends a message, whose position must be above all earlier ones. The partition's committedOffset must have been
// read before the first message of that partition was found. It tells Compact which gaps hold no pending messages.
func (p *ReplayPlan) Add(at Position, committedOffset int64) {
	p.Count++
	if n := len(p.ranges); n > 0 && p.ranges[n-1].partition == at.Partition && p.ranges[n-1].to == at.Offset {
		p.ranges[n-1].to++
		return
	}
	p.ranges = append(p.ranges, offsetRange{at.Partition, at.Offset, at.Offset + 1, at.Offset <= committedOffset})
}

// Gap is the offsets [From, To) between two ranges of a ReplayPlan in one partition.
type Gap struct {
	Partition, From, To int64
	next                int // index of the range that follows
}

// Start returns the first position of the gap.
func (g Gap) Start() Position { return Position{g.Partition, g.From} }

// UncheckedGaps returns the gaps that may hold pending messages, in ascending order. Compact can keep MaxPlanGaps of them open.
func (p *ReplayPlan) UncheckedGaps() (gaps []Gap) {
	for i := 1; i < len(p.ranges); i++ {
		if r := p.ranges[i]; r.partition == p.ranges[i-1].partition && !r.afterFinished {
			gaps = append(gaps, Gap{r.partition, p.ranges[i-1].to, r.from, i})
		}
	}
	return gaps
}

// Clear records that no message in a gap matches the filter, either pending or deleted. Compact invalidates earlier gaps.
func (p *ReplayPlan) Clear(gap Gap) { p.ranges[gap.next].afterFinished = true }

// Clone returns an independent copy of the plan.
func (p *ReplayPlan) Clone() *ReplayPlan {
	clone := *p
	clone.ranges = slices.Clone(p.ranges)
	return &clone
}

// Compact merges neighboring offset ranges until at most MaxPlanGaps gaps remain between them. It first closes the
// gaps that cannot hold pending messages, and then the shortest ones.
func (p *ReplayPlan) Compact() {
	var gaps []int // for each gap, the index of the range that follows it
	for i := 1; i < len(p.ranges); i++ {
		if p.ranges[i].partition == p.ranges[i-1].partition {
			gaps = append(gaps, i)
		}
	}
	if len(gaps) <= MaxPlanGaps {
		return
	}
	slices.SortStableFunc(gaps, func(a, b int) int { return cmp.Compare(p.unfinishedBefore(a), p.unfinishedBefore(b)) })
	closed := make([]bool, len(p.ranges))
	for _, i := range gaps[:len(gaps)-MaxPlanGaps] {
		closed[i] = true
		p.Unbound += p.unfinishedBefore(i)
	}
	var joined []offsetRange
	for i, r := range p.ranges {
		if closed[i] {
			joined[len(joined)-1].to = r.to
		} else {
			joined = append(joined, r)
		}
	}
	p.ranges = joined
	p.joined = true
}

// unfinishedBefore returns an upper bound on the pending messages in the gap before range i.
func (p *ReplayPlan) unfinishedBefore(i int) int64 {
	if p.ranges[i].afterFinished {
		return 0
	}
	return p.ranges[i].from - p.ranges[i-1].to
}

// Next returns the first position in the plan's offset ranges, starting from the given position. It returns false
// if there is none.
func (p *ReplayPlan) Next(at Position) (Position, bool) {
	i, _ := slices.BinarySearchFunc(p.ranges, at, func(r offsetRange, at Position) int {
		return Position{r.partition, r.to - 1}.Compare(at)
	})
	if i == len(p.ranges) {
		return Position{}, false
	}
	if first := (Position{p.ranges[i].partition, p.ranges[i].from}); first.Compare(at) > 0 {
		return first, true
	}
	return at, true
}

// Contains reports whether a position lies in one of the ranges.
func (p *ReplayPlan) Contains(at Position) bool {
	next, ok := p.Next(at)
	return ok && next == at
}

// Admits reports whether the plan allows a deleted message to be resent.
//
// Merged ranges can cover messages that were moved to another queue, which must not be resent. The queue eventually
// forgets whether a message was moved or deleted. If that has happened since the preview, a plan with merged ranges
// skips the message.
func (p *ReplayPlan) Admits(at Position, maybeMoved bool) bool {
	forgottenSince := maybeMoved && !p.Doubtful
	if forgottenSince && p.joined {
		return false
	}
	return p.Contains(at)
}

// String encodes the plan for ParseReplayPlan.
func (p *ReplayPlan) String() string {
	raw := binary.AppendUvarint([]byte{planVersion}, p.Incarnation)
	for _, n := range []int64{p.Since, p.Until, int64(p.Conditions), p.Count, p.Unbound} {
		raw = binary.AppendUvarint(raw, uint64(n))
	}
	var traits uint64
	if p.Doubtful {
		traits |= traitDoubtful
	}
	if p.joined {
		traits |= traitJoined
	}
	raw = binary.AppendUvarint(raw, traits)
	var last offsetRange
	for _, r := range p.ranges {
		var flags uint64
		if r.afterFinished {
			flags = flagFinished
		}
		if r.partition == last.partition {
			raw = binary.AppendUvarint(raw, uint64(r.from-last.to)<<flagBits|flags)
		} else {
			raw = binary.AppendUvarint(raw, uint64(r.from)<<flagBits|flags|flagPartition)
			raw = binary.AppendUvarint(raw, uint64(r.partition-last.partition-1))
		}
		raw = binary.AppendUvarint(raw, uint64(r.to-r.from-1))
		last = r
	}
	return encodeToken(raw)
}

// ParseReplayPlan decodes the result of ReplayPlan.String. A checksum keeps corrupt input from selecting the wrong messages.
func ParseReplayPlan(token string) (*ReplayPlan, error) {
	if len(token) > maxPlanBytes {
		return nil, errPlan
	}
	raw, ok := decodeToken(token)
	if !ok || len(raw) == 0 || raw[0] != planVersion {
		return nil, errPlan
	}
	in := varints{rest: raw[1:]}
	p := &ReplayPlan{
		Incarnation: in.next(math.MaxUint64),
		Since:       int64(in.next(math.MaxInt64)),
		Until:       int64(in.next(math.MaxInt64)),
		Conditions:  uint32(in.next(math.MaxUint32)),
		Count:       int64(in.next(maxOffset)),
		Unbound:     int64(in.next(maxOffset)),
	}
	traits := in.next(traitDoubtful | traitJoined)
	p.Doubtful = traits&traitDoubtful != 0
	p.joined = traits&traitJoined != 0
	var r offsetRange
	for len(in.rest) > 0 {
		head := in.next(maxOffset << flagBits)
		if head&flagPartition != 0 {
			r = offsetRange{partition: r.partition + 1 + int64(in.next(math.MaxInt32))}
		}
		r.afterFinished = head&flagFinished != 0
		r.from = r.to + int64(head>>flagBits)
		r.to = r.from + 1 + int64(in.next(maxOffset))
		if r.to > maxOffset {
			return nil, errPlan
		}
		p.ranges = append(p.ranges, r)
	}
	if in.failed {
		return nil, errPlan
	}
	return p, nil
}
