package console

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"

	"sqsgate/gateway/admin"
	"sqsgate/partition/writes"
)

const maxTreeDepth = 12

type partitionList struct {
	Rows   []partitionRow
	Active int64
	Pager  pager
}

// partitionRow is a partition in the tree of splits.
type partitionRow struct {
	*admin.Partition
	// Branches has a CSS class for each level of indentation: "pass" for an ancestor with a later sibling, "none"
	// for any other ancestor, and "fork" or "last" for the partition itself.
	Branches []string
	// Left and Width position the bar that shows the partition's key range, in percent of the key space.
	Left, Width float64
	// Backlog is the number of pending messages. Unless Exact is set, it counts all uncommitted messages.
	Backlog int64
	Exact   bool
	// Split is when the partition split, in ms since 1970. It is 0 if it has not, or if the time is unknown.
	Split int64
}

// Speed returns the bytes written per second.
func (r partitionRow) Speed() int64 { return int64(r.Write.BytesPerSecond) }

func (c *Console) partitionsView(_ context.Context, r *http.Request, p *page) error {
	p.template = "partitions"
	p.Tab = "partitions"
	q, found := c.opts.Catalog.Cached(p.Queue.Name)
	if !found {
		return admin.ErrNoQueue
	}

	var layout writes.Layout
	for i := range p.Queue.Partitions {
		layout.LastID = max(layout.LastID, p.Queue.Partitions[i].ID)
		if p.Queue.Partitions[i].Active {
			layout.Active++
		}
	}
	if len(p.Queue.Errors) == 0 { // Otherwise the partitions of a shard may be missing.
		c.sampler.addLayout(keyOfQueue(&q), layout)
	}

	list := partitionList{Active: layout.Active}
	list.Rows, list.Pager = paginate(r, splitTree(p.Queue.Partitions))
	splits := c.sampler.splits(keyOfQueue(&q))
	for i := range list.Rows {
		list.Rows[i].Split = splitTime(list.Rows[i].Partition, splits)
	}
	p.Data = list
	return nil
}

// splitTime returns when the children of a partition appeared, or 0.
func splitTime(p *admin.Partition, splits []split) int64 {
	for _, s := range splits {
		if slices.ContainsFunc(p.Children, func(id int64) bool { return s.firstID <= id && id <= s.lastID }) {
			return s.at
		}
	}
	return 0
}

// splitTree lists each partition after its first known parent, and siblings in order of their keys.
func splitTree(partitions []admin.Partition) []partitionRow {
	const noParent = -1
	known := make(map[int64]bool, len(partitions))
	children := make(map[int64][]*admin.Partition)
	for i := range partitions { // Parents have lower IDs, so they come first.
		p := &partitions[i]
		parent := int64(noParent)
		if at := slices.IndexFunc(p.Parents, func(id int64) bool { return known[id] }); at >= 0 {
			parent = p.Parents[at]
		}
		known[p.ID] = true
		children[parent] = append(children[parent], p)
	}
	var rows []partitionRow
	var walk func(parent int64, above []string)
	walk = func(parent int64, above []string) {
		siblings := children[parent]
		slices.SortStableFunc(siblings, func(a, b *admin.Partition) int { return cmp.Compare(a.KeyRange.From, b.KeyRange.From) })
		for i, p := range siblings {
			row := rowOf(p)
			below := above
			if parent != noParent {
				own, passed := "fork", "pass"
				if i == len(siblings)-1 {
					own, passed = "last", "none"
				}
				kept := above[:min(len(above), maxTreeDepth-1)]
				row.Branches = slices.Concat(kept, []string{own})
				below = slices.Concat(kept, []string{passed})
			}
			rows = append(rows, row)
			walk(p.ID, below)
		}
	}
	walk(noParent, nil)
	return rows
}

func rowOf(p *admin.Partition) partitionRow {
	row := partitionRow{Partition: p, Left: keyPercent(p.KeyRange.From, 0), Backlog: max(0, p.EndOffset-max(p.CommittedOffset, p.StartOffset))}
	row.Width = max(keyPercent(p.KeyRange.To, 100)-row.Left, 0.5) // A narrow range must stay visible.
	row.Exact = row.Backlog == 0
	if p.Waiting != nil && p.InFlight != nil && p.Delayed != nil {
		row.Backlog = *p.Waiting + *p.InFlight + *p.Delayed
		row.Exact = true
	}
	return row
}

// keyPercent returns the position of a hexadecimal key in the key space, in percent. An empty key is an unbounded end
// of a range, and yields ifUnbounded.
func keyPercent(key string, ifUnbounded float64) float64 {
	n, err := strconv.ParseUint((key + "0000")[:4], 16, 16)
	if key == "" || err != nil {
		return ifUnbounded
	}
	return float64(n) * 100 / (1 << 16)
}
