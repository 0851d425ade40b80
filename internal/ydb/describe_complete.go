package ydb

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// errIncomplete means that a topic was described while its partitions were changing. Before 26.3, YDB
// may omit a partition that is splitting, or its statistics.
var errIncomplete = errors.New("the description is incomplete")

func (d *Description) sortPartitions() {
	slices.SortFunc(d.Partitions, func(a, b Partition) int { return cmp.Compare(a.ID, b.ID) })
}

// Partition returns the partition with an ID, or nil if the topic has none.
func (d *Description) Partition(id int64) *Partition {
	i, found := slices.BinarySearchFunc(d.Partitions, id, func(p Partition, id int64) int { return cmp.Compare(p.ID, id) })
	if !found {
		return nil
	}
	return &d.Partitions[i]
}

// Ancestors returns the IDs of a partition's ancestors, beginning with its parent. It omits those that the server has
// removed. d must have the partition.
func (d *Description) Ancestors(id int64) []int64 {
	return d.relatives(id, func(p *Partition) []int64 { return p.Parents })
}

// Descendants is like Ancestors, for a partition's children and their descendants.
func (d *Description) Descendants(id int64) []int64 {
	return d.relatives(id, func(p *Partition) []int64 { return p.Children })
}

func (d *Description) relatives(id int64, next func(*Partition) []int64) (all []int64) {
	for _, relative := range next(d.Partition(id)) {
		if d.Partition(relative) != nil {
			all = append(all, relative)
			all = append(all, d.relatives(relative, next)...)
		}
	}
	return all
}

// checkComplete returns errIncomplete if the DescribeTopic response has evidently omitted a partition. It tolerates
// other inconsistencies, because a retry would not fix them, and the topic would be unusable for good.
func (d *Description) checkComplete() error {
	if !slices.ContainsFunc(d.Partitions, func(p Partition) bool { return p.Active }) {
		return fmt.Errorf("%w: it has no active partition", errIncomplete)
	}
	return cmp.Or(d.checkChildren(), d.checkRanges(), d.checkIDs())
}

func (d *Description) checkChildren() error {
	for i := range d.Partitions {
		p := &d.Partitions[i]
		if !p.Active && len(p.Children) == 0 {
			return fmt.Errorf("%w: partition %d is inactive but has no children", errIncomplete, p.ID)
		}
		for _, child := range p.Children {
			if d.Partition(child) == nil {
				return fmt.Errorf("%w: it lacks partition %d, a child of %d", errIncomplete, child, p.ID)
			}
		}
	}
	return nil
}

// checkRanges verifies that an active partition starts wherever another active partition's key range ends. It matches
// equal bounds instead of sorting them, because the bounds of a changefeed are not in byte order. The empty bounds at
// both ends of the key space match each other.
func (d *Description) checkRanges() error {
	unmatched := map[string]int{}
	for i := range d.Partitions {
		if p := &d.Partitions[i]; p.Active {
			unmatched[string(p.From)]++
			unmatched[string(p.To)]--
		}
	}
	for _, n := range unmatched {
		if n != 0 {
			return fmt.Errorf("%w: the key ranges of its active partitions leave a gap", errIncomplete)
		}
	}
	return nil
}

// checkIDs detects an omitted partition by a gap in the IDs. This covers partitions without a parent or
// a key range, except the one with the highest ID. IDs count from 0 without gaps until the server
// removes a split partition.
func (d *Description) checkIDs() error {
	if d.Partitions[len(d.Partitions)-1].ID < int64(len(d.Partitions)) {
		return nil
	}
	for i := range d.Partitions {
		for _, parent := range d.Partitions[i].Parents {
			if d.Partition(parent) == nil {
				return nil
			}
		}
	}
	return fmt.Errorf("%w: the IDs of its partitions have a gap", errIncomplete)
}
