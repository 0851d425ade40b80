package topics

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns"
	"sqsgate/internal/retry"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/ydb"
)

// A message is handled by the settings that its subscription had when the message was published. A change therefore
// stores the settings that it replaces, with the topic's end offsets, in the same catalog record as the new settings. They
// leave that history once the subscription's saved cursors have passed them: with the next change, or else in tidy.go.

const (
	// attrReplaced is the attribute that holds a subscription's history. Clients neither see nor set it.
	attrReplaced = "YdbReplacedSettings"
	// A history has at most maxReplaced elements. Unless it has only one, its filter policies have at most maxReplacedBytes.
	maxReplaced, maxReplacedBytes = 32, 256 << 10
	// historyPatience is how long a change waits for a subscription whose history is full to catch up.
	historyPatience = 3 * time.Second
	// ownerPatience is how long any other change waits for the topic's owner to report the saved cursors.
	ownerPatience = 100 * time.Millisecond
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

func historyOf(attributes map[string]string) history {
	return decodeList[replaced](attributes[attrReplaced])
}

// with returns h and the given settings, which apply up to the ends of the partitions.
func (h history) with(attributes map[string]string, partitions []ydb.Partition) history {
	last := replaced{Ends: endsOf(partitions), Attributes: make(map[string]string)}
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

// changeFacts holds what a change needs for the new history. Its other fields are set once fetching has ended.
type changeFacts struct {
	fetching   sync.WaitGroup
	partitions []ydb.Partition
	err        error // from fetching the partitions
	// saved is Progress.Saved. It is nil if the history is empty, or if the topic's owner does not respond at once.
	saved map[int64]int64
}

// prefetchFacts begins to fetch what a change of the subscription q needs, so that the change needs no round trip of its own
// for it. The caller must call stop.
func (s *Service) prefetchFacts(ctx context.Context, q *catalog.Queue) (facts *changeFacts, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	topic, _ := entry.Split(q.Name)
	facts = new(changeFacts)
	facts.fetching.Go(func() { facts.partitions, facts.err = s.entries.Partitions(ctx, topic) })
	if q.Attributes[attrReplaced] != "" {
		facts.fetching.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, ownerPatience)
			defer cancel()
			if progress := s.opts.Progress(ctx, topic, q.Incarnation); progress != nil {
				facts.saved = progress.Saved
			}
		})
	}

	return facts, func() {
		cancel()
		facts.fetching.Wait()
	}
}

// withHistory returns the attributes to set for a change of the subscription q, including its new history.
func (s *Service) withHistory(ctx context.Context, q *catalog.Queue, set map[string]string, facts *changeFacts) (map[string]string, error) {
	replaces := slices.ContainsFunc(rememberedAttributes(), func(name string) bool {
		value, listed := set[name]
		return listed && value != q.Attributes[name]
	})
	_, delivery, _ := s.entries.Delivery(q.Name)
	if !replaces || delivery.Stage != entry.Cursor {
		return set, nil
	}

	facts.fetching.Wait()
	if facts.err != nil {
		return nil, facts.err
	}
	h := historyOf(q.Attributes).with(q.Attributes, facts.partitions)
	h = h.from(firstNeeded(delivery, facts.partitions, facts.saved))
	h, err := s.makeRoom(ctx, q, h, facts.partitions)
	if err != nil {
		return nil, err
	}

	set = maps.Clone(set)
	set[attrReplaced] = encodeList(h)
	return set, nil
}

// makeRoom waits until the subscription q has processed enough messages that its history no longer overflows.
func (s *Service) makeRoom(ctx context.Context, q *catalog.Queue, h history, partitions []ydb.Partition) (history, error) {
	ctx, cancel := context.WithTimeout(ctx, historyPatience)
	defer cancel()

	topic, _ := entry.Split(q.Name)
	backoff := retry.Backoff{First: 2 * time.Millisecond, Last: 100 * time.Millisecond}
	for round := 0; h.overflows(); round++ {
		if round > 0 && !backoff.Wait(ctx, round-1) {
			return nil, errHistoryFull
		}
		if progress := s.opts.Progress(ctx, topic, q.Incarnation); progress != nil {
			h = h.from(firstNeeded(entry.Delivery{}, partitions, progress.Saved))
		}
	}
	return h, nil
}
