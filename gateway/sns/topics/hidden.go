package topics

import (
	"encoding/json"
	"maps"
	"math"
	"slices"

	"sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// A subscription has two attributes that clients neither see nor set: its replaced settings (replaced.go) and its denials
// (denials.go). Each is a JSON array whose elements apply to ranges of offsets. This file has what they share.

// withoutHidden returns the attributes that clients see.
func withoutHidden(attributes map[string]string) map[string]string {
	if attributes[attrReplaced] == "" && attributes[attrDenials] == "" {
		return attributes
	}
	attributes = maps.Clone(attributes)
	delete(attributes, attrReplaced)
	delete(attributes, attrDenials)
	return attributes
}

// decodeList parses the value of a hidden attribute, which may be absent.
func decodeList[T any](value string) (list []T) {
	if value == "" || json.Unmarshal([]byte(value), &list) != nil {
		return nil
	}
	return list
}

// encodeList returns the value of a hidden attribute. The empty value removes the attribute.
func encodeList[T any](list []T) string {
	if len(list) == 0 {
		return ""
	}
	text, _ := json.Marshal(list) // The elements have only numbers and text.
	return string(text)
}

// endsOf returns the end offsets of the partitions that have had a message.
func endsOf(partitions []ydb.Partition) map[int64]int64 {
	ends := make(map[int64]int64)
	for _, p := range partitions {
		if p.End > 0 {
			ends[p.ID] = p.End
		}
	}
	return ends
}

// firstNeeded returns a function that gives the first offset that a subscription may yet examine in a partition. saved is
// Progress.Saved, or nil if that is not known.
func firstNeeded(d entry.Delivery, partitions []ydb.Partition, saved map[int64]int64) func(partition int64) int64 {
	first := make(map[int64]int64, len(partitions))
	reported := make(map[int64]bool) // saved has the partition or one of its descendants
	newest := int64(0)
	for _, p := range slices.Backward(partitions) { // A child has a higher ID than its parents.
		offset, listed := saved[p.ID]
		reported[p.ID] = listed || slices.ContainsFunc(p.Children, func(child int64) bool { return reported[child] })
		if reported[p.ID] && !listed {
			offset = math.MaxInt64
		}
		first[p.ID] = max(p.Start, offset)
		newest = max(newest, p.ID)
	}

	start := startOf(d)
	return func(partition int64) int64 {
		offset, listed := first[partition]
		if !listed && partition < newest { // Partition IDs only grow, so retention has removed this one.
			return math.MaxInt64
		}
		return max(offset, start(partition))
	}
}
