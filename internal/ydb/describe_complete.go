package ydb

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// errIncomplete means that a description was taken during a change of the partitions. Before 26.3, YDB may
// omit a partition that is splitting, or its statistics.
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

// checkComplete returns errIncomplete if the description shows that a partition is missing.
func (d *Description) checkComplete() error {
	var active []*Partition
	for i := range d.Partitions {
		p := &d.Partitions[i]
		if p.Active {
			active = append(active, p)
		} else if len(p.Children) == 0 {
			return fmt.Errorf("%w: partition %d is inactive but has no children", errIncomplete, p.ID)
		}
		for _, child := range p.Children {
			if d.Partition(child) == nil {
				return fmt.Errorf("%w: it lacks partition %d, a child of %d", errIncomplete, child, p.ID)
			}
		}
	}
	if len(active) == 0 {
		return fmt.Errorf("%w: it has no active partition", errIncomplete)
	}
	return checkRanges(active)
}

// checkRanges verifies that the key ranges of the active partitions form one chain, unless the topic has no
// ranges. It links equal bounds instead of sorting them, because those of a changefeed are not in byte order.
func checkRanges(active []*Partition) error {
	next := make(map[string]string, len(active)) // upper bounds by lower bound
	for _, p := range active {
		if len(p.From) > 0 || len(p.To) > 0 {
			next[string(p.From)] = string(p.To)
		}
	}
	if len(next) == 0 {
		return nil
	}
	bound := ""
	for linked := 1; linked <= len(active); linked++ {
		upper, found := next[bound]
		if !found {
			break
		}
		if upper == "" && linked == len(active) {
			return nil
		}
		delete(next, bound)
		bound = upper
	}
	return fmt.Errorf("%w: the key ranges of its active partitions overlap or leave a gap", errIncomplete)
}
