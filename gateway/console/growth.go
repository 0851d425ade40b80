package console

import (
	"maps"
	"slices"
	"time"

	"sqsgate/partition/writes"
)

const (
	// A partition split is shown with a time only if the samples before and after it are at most splitPrecision apart.
	splitPrecision = storedInterval + sampleInterval
	// maxSplits bounds the splits that are remembered for a queue.
	maxSplits = 100
)

// growth tracks the sends to a queue's topic and its partition splits, for the charts. YDB reports neither rejected
// sends nor the time of a split, so both are derived by comparing successive samples.
type growth struct {
	layout writes.Layout
	seen   int64 // when the layout was last known to be current, in ms since 1970
	splits []split

	totals       map[uint64]writes.Totals // the latest totals of each gateway process
	accepted     uint32                   // messages accepted by all processes; wraps around
	rejected     uint32                   // messages rejected by all processes; wraps around
	messageBytes float64                  // the average message size in the latest sends; 0 if unknown
}

// split is the addition of one or more partitions.
type split struct {
	at              int64 // ms since 1970
	firstID, lastID int64 // ID range of the new partitions
	active          int64 // active partitions after the split
}

// count adds each gateway's sends since its previous report to the totals. It returns the IDs of the gateways with new sends.
func (g *growth) count(reports []writes.Report) (senders []uint64) {
	if g.totals == nil {
		g.totals = make(map[uint64]writes.Totals)
	}

	var messages, bytes int64
	for _, report := range reports {
		now := report.Totals
		before, known := g.totals[report.Process]
		g.totals[report.Process] = now

		restarted := now.Messages < before.Messages || now.Rejected < before.Rejected
		if !known || restarted || now == before {
			continue
		}
		messages += now.Messages - before.Messages
		bytes += now.Bytes - before.Bytes
		g.rejected += uint32(now.Rejected - before.Rejected)
		senders = append(senders, report.Process)
	}

	g.accepted += uint32(messages)
	if messages > 0 && bytes > 0 {
		g.messageBytes = float64(bytes) / float64(messages)
	}
	return senders
}

// forgetOthers drops the totals of gateways that are missing from the reports, such as one that no longer owns the queue.
func (g *growth) forgetOthers(reports []writes.Report) {
	maps.DeleteFunc(g.totals, func(process uint64, _ writes.Totals) bool {
		return !slices.ContainsFunc(reports, func(r writes.Report) bool { return r.Process == process })
	})
}

// observe records the topic's partitions and detects splits, ignoring outdated layouts. Pass current=true if the layout
// is known to be up to date. It returns false if it detects a split but cannot tell when that happened.
func (g *growth) observe(layout writes.Layout, now int64, current bool) (timed bool) {
	if layout.Active == 0 || layout.LastID < g.layout.LastID {
		return true
	}

	grown := g.layout.Active > 0 && layout.LastID > g.layout.LastID
	recent := g.seen != 0 && now-g.seen <= splitPrecision.Milliseconds()
	if grown && recent {
		g.splits = append(g.splits, split{at: now, firstID: g.layout.LastID + 1, lastID: layout.LastID, active: layout.Active})
		g.splits = slices.Delete(g.splits, 0, max(0, len(g.splits)-maxSplits))
	}

	g.layout.Active = layout.Active
	g.layout.LastID = layout.LastID
	if layout.WriteSpeed > 0 {
		g.layout.WriteSpeed = layout.WriteSpeed
	}
	if current {
		g.seen = now
	}
	return !grown || recent
}

func (g *growth) fill(s *sample) {
	s.accepted = g.accepted
	s.rejected = g.rejected
	s.active = uint32(g.layout.Active)
	if g.messageBytes > 0 {
		s.atWriteSpeed = float32(float64(g.layout.WriteSpeed) / g.messageBytes)
	}
}

// addWrites records gateways' send statistics for a queue. With complete=true, it also forgets all other gateways.
func (h *history) addWrites(key queueKey, reports []writes.Report, complete bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.record(key)

	senders := r.growth.count(reports)
	if complete {
		r.growth.forgetOthers(reports)
	}

	for _, report := range reports {
		// The write quota in a gateway's report can be a minute old, so prefer the value from a recent DescribeTopic call.
		if time.Since(r.described) < time.Minute {
			report.Layout.WriteSpeed = 0
		}
		h.observe(key, report.Layout, slices.Contains(senders, report.Process))
	}
}

func (h *history) addLayout(key queueKey, layout writes.Layout) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.observe(key, layout, true)
}

// observe records a queue's partitions. If they have split at an unknown time, the queue's capacity since the previous
// sample is unknown too, and is erased from the chart. h.mu is held.
func (h *history) observe(key queueKey, layout writes.Layout, current bool) {
	r := h.record(key)
	seen := r.growth.seen
	timed := r.growth.observe(layout, h.serverTime().UnixMilli(), current)

	c := h.charts[key]
	if timed || c == nil {
		return
	}
	for i := range c.points {
		if c.points[i].at > seen {
			c.points[i].active = 0
		}
	}
}

// splits returns the splits of a queue whose times are known, oldest first.
func (h *history) splits(key queueKey) []split {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.records[key]; r != nil {
		return slices.Clone(r.growth.splits)
	}
	return nil
}
