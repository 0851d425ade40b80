package topics

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// A message is handled by the settings that its subscription had when the message was published. A change therefore
// stores the settings that it replaces, with the topic's end offsets, in the same catalog record as the new settings. When
// that history is full, a change removes the settings that no message needs any more.

const (
	// attrReplaced is the attribute that holds a subscription's history. Clients neither see nor set it.
	attrReplaced = "YdbReplacedSettings"
	// A history has at most maxReplaced elements. Unless it has only one, its filter policies have at most maxReplacedBytes.
	maxReplaced, maxReplacedBytes = 32, 256 << 10
	// historyPatience is how long a change waits for a subscription whose history is full to catch up.
	historyPatience = 3 * time.Second
)

var errHistoryFull = fmt.Errorf("%w: the subscription has not yet delivered the messages that were published under its earlier settings, "+
	"and cannot remember more changes; try again once it has caught up", catalog.ErrRejected)

// rememberedAttributes returns the attributes that keep their value for the messages that precede a change.
func rememberedAttributes() []string {
	return []string{sns.AttrFilterPolicy, sns.AttrFilterPolicyScope, sns.AttrRaw}
}

// historyDependsOn returns the attributes on which the history after a change depends. That includes a change to the
// current values, which would need a history if another one came first.
func historyDependsOn(set map[string]string) []string {
	for _, name := range rememberedAttributes() {
		if _, listed := set[name]; listed {
			return append(rememberedAttributes(), attrReplaced)
		}
	}
	return nil
}

// replaced holds former settings of a subscription.
type replaced struct {
	// Ends holds, by partition, the offset after the last message that was published under these settings.
	Ends       map[int64]int64   `json:"ends"`
	Attributes map[string]string `json:"attributes,omitempty"`
}

// history lists a subscription's replaced settings, oldest first.
type history []replaced

func historyOf(attributes map[string]string) (h history) {
	if json.Unmarshal([]byte(attributes[attrReplaced]), &h) != nil { // The attribute is absent.
		return nil
	}
	return h
}

// withoutHistory returns the attributes that clients see.
func withoutHistory(attributes map[string]string) map[string]string {
	if attributes[attrReplaced] == "" {
		return attributes
	}
	attributes = maps.Clone(attributes)
	delete(attributes, attrReplaced)
	return attributes
}

// with returns h and the given settings, which apply up to the ends of the partitions.
func (h history) with(attributes map[string]string, partitions []ydb.Partition) history {
	last := replaced{Ends: make(map[int64]int64), Attributes: make(map[string]string)}
	for _, p := range partitions {
		last.Ends[p.ID] = p.End
	}
	for _, name := range rememberedAttributes() {
		if value := attributes[name]; value != "" {
			last.Attributes[name] = value
		}
	}
	return append(h, last)
}

// from returns the part of h that applies to the messages from the given offsets on. It omits the settings under which
// nothing was published.
func (h history) from(first func(partition int64) int64) (needed history) {
	covered := make(map[int64]int64)
	for _, r := range h {
		ends := make(map[int64]int64)
		for partition, end := range r.Ends {
			if end > max(first(partition), covered[partition]) {
				ends[partition] = end
				covered[partition] = end
			}
		}
		if len(ends) > 0 {
			needed = append(needed, replaced{Ends: ends, Attributes: r.Attributes})
		}
	}
	return needed
}

func (h history) overflows() bool {
	bytes := 0
	for _, r := range h {
		bytes += len(r.Attributes[sns.AttrFilterPolicy])
	}
	return len(h) > maxReplaced || (len(h) > 1 && bytes > maxReplacedBytes)
}

// encode returns the value of attrReplaced.
func (h history) encode() (string, error) {
	if len(h) == 0 {
		return "", nil
	}
	text, err := json.Marshal(h)
	return string(text), err
}

// fetchOffsets waits for the offsets of an SNS topic's partitions.
type fetchOffsets func() ([]ydb.Partition, error)

// prefetchOffsets begins to fetch a topic's offsets, so that a change needs no round trip of its own for them. The caller
// must call stop.
func (s *Service) prefetchOffsets(ctx context.Context, topic string) (fetch fetchOffsets, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var partitions []ydb.Partition
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		partitions, err = s.entries.Partitions(ctx, topic)
	}()

	fetch = func() ([]ydb.Partition, error) {
		<-done
		return partitions, err
	}
	return fetch, func() {
		cancel()
		<-done
	}
}

// withHistory returns the attributes to set for a change of the subscription q, including its new history.
func (s *Service) withHistory(ctx context.Context, q *catalog.Queue, set map[string]string, fetch fetchOffsets) (map[string]string, error) {
	replaces := slices.ContainsFunc(rememberedAttributes(), func(name string) bool {
		value, listed := set[name]
		return listed && value != q.Attributes[name]
	})
	_, delivery, _ := s.entries.Delivery(q.Name)
	if !replaces || delivery.Stage != entry.Cursor {
		return set, nil
	}

	partitions, err := fetch()
	if err != nil {
		return nil, err
	}
	h := historyOf(q.Attributes).with(q.Attributes, partitions)
	h = h.from(startOf(delivery)).from(retained(partitions))
	if h, err = s.makeRoom(ctx, q, h); err != nil {
		return nil, err
	}

	set = maps.Clone(set)
	set[attrReplaced], err = h.encode()
	return set, err
}

// retained returns a function that gives the offset of the oldest message in a partition.
func retained(partitions []ydb.Partition) func(partition int64) int64 {
	first := make(map[int64]int64, len(partitions))
	newest := int64(0)
	for _, p := range partitions {
		first[p.ID] = p.Start
		newest = max(newest, p.ID)
	}

	return func(partition int64) int64 {
		offset, listed := first[partition]
		if !listed && partition < newest { // Partition IDs only grow, so retention has removed this one.
			return math.MaxInt64
		}
		return offset
	}
}

// makeRoom shortens a history that overflows by what the subscription q has processed. Only the topic's owner
// knows that, so other changes do not ask.
func (s *Service) makeRoom(ctx context.Context, q *catalog.Queue, h history) (history, error) {
	ctx, cancel := context.WithTimeout(ctx, historyPatience)
	defer cancel()

	topic, _ := entry.Split(q.Name)
	backoff := retry.Backoff{First: 2 * time.Millisecond, Last: 100 * time.Millisecond}
	for round := 0; h.overflows(); round++ {
		if round > 0 && !backoff.Wait(ctx, round-1) {
			return nil, errHistoryFull
		}
		if progress := s.opts.Progress(ctx, topic, q.Incarnation); progress != nil {
			h = h.from(func(partition int64) int64 { return progress.Next[q.Incarnation][partition] })
		}
	}
	return h, nil
}
