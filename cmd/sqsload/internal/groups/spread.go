package groups

import (
	"crypto/md5"
	"encoding/binary"
	"math/bits"
	"slices"
	"strconv"
)

// AppendID appends the MessageGroupId of a group. The groups of all queues are numbered consecutively.
func AppendID(b []byte, group int) []byte {
	return strconv.AppendInt(append(b, 'g'), int64(group), 10)
}

// Own maps a drawn group to one of the n groups that belongs to an instance, which counts from 1.
func Own(group, n, instance, instances int) int {
	own := instance - 1 + group/instances*instances
	if own >= n {
		return instance - 1
	}
	return own
}

// Spread is the distribution of a load's messages.
type Spread struct {
	Queues int     // at least 1; they share the load evenly
	Groups int     // of each queue; 0 if messages have no group
	Skew   float64 // 0 if the groups are even
}

// BusiestGroup returns the share of an instance's messages that its busiest group gets. The load must have groups.
func (s Spread) BusiestGroup(instance, instances int) float64 {
	var first, total float64
	for g := range s.Groups {
		w := weight(float64(g+1), s.Skew)
		total += w
		if Own(g, s.Groups, instance, instances) == instance-1 {
			first += w
		}
	}
	return first / total / float64(s.Queues)
}

// BusiestPartitions returns, for each positive partition count, the share of all messages that the busiest
// partition gets. It assumes new queues, whose partitions divide the MD5 hashes of the groups evenly.
func (s Spread) BusiestPartitions(counts []int) map[int]float64 {
	counts = slices.Compact(slices.Sorted(slices.Values(counts)))
	counts = slices.DeleteFunc(counts, func(n int) bool { return n < 1 })

	shares := map[int]float64{}
	for queue := range s.Queues {
		for i, share := range s.busiestOf(queue, counts) {
			shares[counts[i]] = max(shares[counts[i]], share/float64(s.Queues))
		}
	}
	return shares
}

// busiestOf returns the busiest partition's share of one queue, for each count. It hashes each group once.
func (s Spread) busiestOf(queue int, counts []int) []float64 {
	loads := make([][]float64, len(counts))
	for i, n := range counts {
		loads[i] = make([]float64, n)
	}

	var id []byte
	total := 0.0
	for g := range s.Groups {
		id = AppendID(id[:0], queue*s.Groups+g)
		hash := md5.Sum(id)
		w := weight(float64(g+1), s.Skew)
		total += w
		for _, load := range loads {
			partition, _ := bits.Mul64(binary.BigEndian.Uint64(hash[:]), uint64(len(load)))
			load[partition] += w
		}
	}

	shares := make([]float64, len(counts))
	for i, load := range loads {
		shares[i] = 1 / float64(len(load)) // A message without a group goes to the least loaded partition.
		if total > 0 {
			shares[i] = slices.Max(load) / total
		}
	}
	return shares
}
