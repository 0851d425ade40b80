package ledger

import (
	"errors"
	"fmt"
	"math/bits"
)

// Trace is what one process observed of one producer's messages, as bitmaps indexed by sequence
// number.
type Trace struct {
	Producer int    `json:"producer"`
	Sent     []byte `json:"sent,omitempty"` // acknowledged
	Rejected []byte `json:"refused,omitempty"`
	Received []byte `json:"received,omitempty"`
	Clean    []byte `json:"clean,omitempty"` // received once by this process, and deleted while its lease lasted
}

// Keep makes the ledger retain every message for Traces. Call it before any other method.
func (l *Ledger) Keep() {
	for i := range l.producers {
		l.producers[i].keep = true
	}
}

// Traces returns what was seen of each producer.
func (l *Ledger) Traces() (out []Trace) {
	for i := range l.producers {
		if t := l.producers[i].trace(i); len(t.Sent)+len(t.Rejected)+len(t.Received) > 0 {
			out = append(out, t)
		}
	}
	return out
}

func (p *producer) trace(number int) Trace {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := Trace{Producer: number}
	for n, c := range p.chunks {
		if c.messages == nil {
			continue
		}
		for i, m := range c.messages {
			seq := n*chunkSize + i
			for _, f := range []struct {
				what state
				into *[]byte
			}{{sent, &t.Sent}, {rejected, &t.Rejected}, {received, &t.Received}, {clean, &t.Clean}} {
				if m.state&f.what != 0 {
					set(f.into, seq)
				}
			}
		}
	}
	return t
}

func set(bitmap *[]byte, at int) {
	if need := at/8 + 1; need > len(*bitmap) {
		*bitmap = append(*bitmap, make([]byte, need-len(*bitmap))...)
	}
	(*bitmap)[at/8] |= 1 << (at % 8)
}

var errShare = errors.New("the reports do not belong to one load")

// Join combines what several processes observed of one load. A message that one sent and none received
// is lost. A message that two received and deleted, each within its lease, is a duplicate, because the
// first delete should have removed it. Each process has already run the checks that depend on timing.
func Join(results []Result, traces [][]Trace) (Result, error) {
	if len(results) != len(traces) {
		return Result{}, errShare
	}
	sum := Sum(results)
	producers := map[int]*joined{}
	for _, seen := range traces {
		for _, t := range seen {
			if producers[t.Producer] == nil {
				producers[t.Producer] = &joined{}
			}
			if err := producers[t.Producer].add(t); err != nil {
				return Result{}, err
			}
		}
	}
	sum.Missing, sum.Lost = 0, 0
	for _, p := range producers {
		sum.Lost += count(p.sent, p.received, false)
		sum.Duplicates += p.twice
		// A process has already counted the rejected messages that it received itself.
		sum.Unsent += count(p.rejected, p.received, true) - p.unsent
		sum.Received -= p.shared
		sum.Again += p.shared - p.twice
	}
	return sum, nil
}

// joined is what all processes saw of a producer.
type joined struct {
	sent, rejected, received, clean []byte

	shared int64 // received by more than one process
	twice  int64 // of these, deleted by both
	unsent int64 // rejected and received in the same process
}

func (j *joined) add(t Trace) error {
	if count(j.sent, t.Sent, true) > 0 || count(j.rejected, t.Rejected, true) > 0 {
		return fmt.Errorf("%w: two instances sent the same messages", errShare)
	}
	j.shared += count(j.received, t.Received, true)
	j.twice += count(j.clean, t.Clean, true)
	j.unsent += count(t.Rejected, t.Received, true)
	for _, f := range []struct {
		into *[]byte
		from []byte
	}{{&j.sent, t.Sent}, {&j.rejected, t.Rejected}, {&j.received, t.Received}, {&j.clean, t.Clean}} {
		if more := len(f.from) - len(*f.into); more > 0 {
			*f.into = append(*f.into, make([]byte, more)...)
		}
		for i, b := range f.from {
			(*f.into)[i] |= b
		}
	}
	return nil
}

// count counts the bits of a that are set in b if both is true, and otherwise those that are not.
func count(a, b []byte, both bool) (n int64) {
	for i, x := range a {
		var y byte
		if i < len(b) {
			y = b[i]
		}
		if !both {
			y = ^y
		}
		n += int64(bits.OnesCount8(x & y))
	}
	return n
}

// Sum adds up the results of independent ledgers.
func Sum(results []Result) (sum Result) {
	for _, r := range results {
		sum = sum.plus(r)
	}
	return sum
}

// plus adds two results.
func (r Result) plus(o Result) Result {
	return Result{
		Sent: r.Sent + o.Sent, Unsure: r.Unsure + o.Unsure, Received: r.Received + o.Received, Again: r.Again + o.Again,
		Deleted: r.Deleted + o.Deleted, Foreign: r.Foreign + o.Foreign, Missing: r.Missing + o.Missing,
		Rejected: r.Rejected + o.Rejected, DeadLettered: r.DeadLettered + o.DeadLettered,
		Lost: r.Lost + o.Lost, Duplicates: r.Duplicates + o.Duplicates, CameBack: r.CameBack + o.CameBack,
		Disorder: r.Disorder + o.Disorder, GroupTwice: r.GroupTwice + o.GroupTwice, Corrupt: r.Corrupt + o.Corrupt, Unsent: r.Unsent + o.Unsent,
	}
}
