package topicd

import (
	"bytes"
	"crypto/md5" // YDB's rule for producers, not a secret
	"maps"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

const (
	// maxLoadProducers bounds the producers whose load is tracked per partition. More would hardly move the
	// split boundary.
	maxLoadProducers = 1024
	// producerWindow is how long after its last write a producer counts as active.
	producerWindow = 5 * time.Second
)

// writeLoad tracks the bytes written over the stabilization window, in total and by producer, to decide when and
// where a partition splits. It is guarded by the partition's wmu.
type writeLoad struct {
	total     slidingSum
	within    quota // simulates the write quota when it is not enforced
	producers map[string]*producerLoad
}

type producerLoad struct {
	hash  [md5.Size]byte
	bytes estimatedSum
	last  time.Time
}

// add counts a write and reports whether the load has reached the threshold for a split. If the write quota is not enforced,
// only the bytes that it would have admitted count. A split therefore needs load for as long as on a YDB
// cluster, and a short burst at disk speed does not split a topic to its maximum.
func (l *writeLoad) add(now time.Time, cfg *topicConfig, producer string, n int64, enforced bool) bool {
	span := time.Duration(cfg.Auto.WindowMs) * time.Millisecond
	if l.total.span != span {
		*l = writeLoad{total: slidingSum{span: span}, producers: make(map[string]*producerLoad)}
	}
	if enforced || l.within.pass(now, n, cfg.WriteSpeed, cfg.WriteBurst) {
		l.total.add(now, n)
	} else {
		l.total.add(now, 0)
	}
	p := l.producers[producer]
	if p == nil {
		if len(l.producers) >= maxLoadProducers {
			maps.DeleteFunc(l.producers, func(_ string, old *producerLoad) bool { return now.Sub(old.last) > span })
		}
		if len(l.producers) < maxLoadProducers {
			p = &producerLoad{hash: md5.Sum([]byte(producer)), bytes: estimatedSum{span: span}}
			l.producers[producer] = p
		}
	}
	if p != nil {
		p.bytes.add(now, n)
		p.last = now
	}
	if !cfg.scalesUp() || !cfg.mayGrow() {
		return false
	}
	limit := float64(cfg.WriteSpeed) * span.Seconds() * float64(cfg.Auto.UpPercent) / 100
	return float64(l.total.sum) >= limit
}

// divisible reports whether a split could divide the load, just after a write of the given producer. All messages of one
// producer ID go to one child. Source: autopartitioning_manager.cpp, GetScaleStatus.
func (l *writeLoad) divisible(now time.Time, producer string, r *rules) bool {
	if producer == "" && r.unnamedSplits {
		return true
	}
	return l.writers(now.Add(-min(l.total.span, producerWindow))) > 1
}

func (c *topicConfig) scalesUp() bool {
	strategy := Ydb_Topic.AutoPartitioningStrategy(c.Auto.Strategy)
	return strategy == Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP ||
		strategy == Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP_AND_DOWN
}

// writers counts the producers that have written since the given time, up to 2.
func (l *writeLoad) writers(since time.Time) int {
	n := 0
	for _, p := range l.producers {
		if !p.last.Before(since) {
			n++
			if n > 1 {
				break
			}
		}
	}
	return n
}

// boundary returns the key that most evenly divides the bytes of the producers in [from, to), or nil if there
// are fewer than two.
func (l *writeLoad) boundary(from, to []byte) []byte {
	var in []*producerLoad
	for id, p := range l.producers {
		// A session without a producer ID has no key.
		if id == "" {
			continue
		}
		if bytes.Compare(p.hash[:], from) >= 0 && beforeBound(p.hash[:], to) {
			in = append(in, p)
		}
	}
	if len(in) < 2 {
		return nil
	}
	slices.SortFunc(in, func(a, b *producerLoad) int { return bytes.Compare(a.hash[:], b.hash[:]) })
	// Advance from both ends towards the middle, always on the lighter side.
	i, j := 0, len(in)-1
	left, right := in[i].weight(), in[j].weight()
	for i+1 < j {
		if left < right {
			i++
			left += in[i].weight()
		} else {
			j--
			right += in[j].weight()
		}
	}
	return middleOf(in[i].hash[:], in[j].hash[:])
}

func (p *producerLoad) weight() int64 { return p.bytes.sum(p.last) }

// processStart lets the slices of a slidingSum be numbered by the monotonic clock.
var processStart = time.Now() //nolint:gochecknoglobals // the monotonic clock belongs to the process

// slidingSum sums an amount over the last span, with the resolution of one slice.
type slidingSum struct {
	span time.Duration
	sum  int64

	slices [32]int64
	at     int64 // number of the newest slice
}

func (w *slidingSum) add(now time.Time, n int64) {
	count := int64(len(w.slices))
	at := (processStart.UnixNano() + int64(now.Sub(processStart))) / max(int64(w.span)/count, 1)
	switch {
	case at-w.at >= count:
		w.slices = [32]int64{}
		w.sum = 0
		w.at = at
	default:
		for w.at < at {
			w.at++
			slot := &w.slices[w.at%count]
			w.sum -= *slot
			*slot = 0
		}
	}
	w.slices[w.at%count] += n
	w.sum += n
}
