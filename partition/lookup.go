package partition

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

const (
	lookupCredit = 4 << 20
	// contentWindow is how far back to search for a message with the same deduplication ID:
	// YDB's five minutes, plus a margin for clock skew.
	contentWindow = 6 * time.Minute
	// contentKey is the metadata item newer YDB servers deduplicate by.
	contentKey = "message_deduplication_id"
)

// find reads the partition to learn the offsets of messages that may have been written. It matches them by producer ID
// and sequence number, and returns -1 for those not found. The duplicates flag says that the server has acknowledged
// the messages, so a missing one was deduplicated. find then returns the original's offset, unless Message.Exact is
// set.
//
// The read quota can delay a read for long, so find has no deadline of its own. Once all senders have given up, it
// returns -1 for their messages, which are never sent again. The read ends with its next response, and the producer
// starts no other read until then.
func (pr *producer) find(ctx context.Context, items []*pending, duplicates bool) ([]int64, error) {
	offsets, err := pr.lookUp(ctx, items, duplicates)
	if ctx.Err() == nil && !slices.ContainsFunc(items, (*pending).waiting) {
		return slices.Repeat([]int64{-1}, len(items)), nil
	}
	return offsets, err
}

// lookUp waits for the producer's previous offset lookup to end, and then looks up the offsets of items. It stops
// waiting once all their senders have given up.
func (pr *producer) lookUp(ctx context.Context, items []*pending, duplicates bool) ([]int64, error) {
	pool := pr.w.topic.pool
	ctx, stop := whileWaiting(ctx, items)
	defer stop()
	if pr.lookup != nil {
		if _, err := pr.lookup.wait(ctx, pool); errors.Is(err, errDetached) {
			return nil, err
		}
		pr.lookup.cancel()
		pr.lookup = nil
	}
	s := newScan(pr.w, pr.sender(), items, duplicates)
	if !s.wanted() {
		return nil, errNoSender
	}
	lookup := detach(ctx, s.run)
	offsets, err := lookup.wait(ctx, pool)
	if errors.Is(err, errDetached) {
		pr.lookup = lookup
		return nil, err
	}
	lookup.cancel()
	return offsets, err
}

// whileWaiting returns a context whose deadline passes when the senders of all messages have given up. The
// messages must have no result yet.
func whileWaiting(ctx context.Context, items []*pending) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for _, p := range items {
			select {
			case <-p.call.done:
			case <-ctx.Done():
				return
			}
		}
		cancel(errNoSender)
	})
	return ctx, func() {
		cancel(nil)
		watcher.Wait()
	}
}

var errNoSender = fmt.Errorf("the senders have given up: %w", context.DeadlineExceeded)

// scan is the state of one offset lookup. The lookup may still run after the producer has passed the messages on, so
// it reads only their atomic state field.
type scan struct {
	w        *writer
	producer string
	items    []*pending
	floor    int64 // lower bound of the items' offsets
	offsets  []int64
	found    int
	bySeq    map[int64]int

	// These fields are used to find earlier messages with the same deduplication ID.
	since     time.Time
	byContent map[string][]int // indexes into s.items, by deduplication ID
	newest    map[string]int64 // offset of the newest stored message, by deduplication ID
	recent    bool             // the lookup has seen a message written at or after s.since
}

func newScan(w *writer, producer string, items []*pending, duplicates bool) *scan {
	s := &scan{
		w:         w,
		producer:  producer,
		items:     items,
		floor:     items[0].floor,
		offsets:   slices.Repeat([]int64{-1}, len(items)),
		bySeq:     make(map[int64]int, len(items)),
		byContent: make(map[string][]int),
		newest:    make(map[string]int64),
	}
	sent := items[0].sent
	for i, p := range items {
		s.bySeq[p.seq] = i
		s.floor = min(s.floor, p.floor)
		if p.sent.Before(sent) {
			sent = p.sent
		}
		if id, ok := content(p.data.GetMetadataItems()); ok && duplicates && !p.exact {
			s.byContent[id] = append(s.byContent[id], i)
		}
	}
	s.since = sent.Add(-contentWindow)
	return s
}

// wanted reports whether a sender still waits for the result.
func (s *scan) wanted() bool { return slices.ContainsFunc(s.items, (*pending).waiting) }

// run returns the offsets of s.items. It reads from the offset s.floor onward, and reads earlier offsets only if the
// original of a duplicate is still missing.
func (s *scan) run(ctx context.Context) ([]int64, error) {
	t := s.w.topic
	t.pool.metrics.Lookups.Add(1)
	source := ydb.SourceOf(t.pool.topics, t.path, s.w.id)
	if err := s.readFromFloor(ctx, source); err != nil {
		return nil, fmt.Errorf("looking up offsets: %w", err)
	}
	if s.resolveDuplicates() {
		if err := s.readBelowFloor(ctx, source); err != nil {
			return nil, fmt.Errorf("looking up duplicates: %w", err)
		}
		s.resolveDuplicates()
	}
	t.pool.opts.Logger.LogAttrs(ctx, slog.LevelInfo, "looked up offsets",
		slog.String("topic", t.path), slog.Int64("partition", s.w.id),
		slog.Int("wanted", len(s.items)), slog.Int("found", s.found))
	return s.offsets, nil
}

// readFromFloor reads until all messages are found or the current end is reached.
func (s *scan) readFromFloor(ctx context.Context, source ydb.Source) error {
	reader, err := source(ctx, ydb.ReadRequest{Offset: s.floor, Credit: lookupCredit})
	if err != nil {
		return err
	}
	defer reader.Close()
	_, end := reader.Bounds()
	wanted := true
	err = reader.Upto(end, func(m *ydb.Message) bool {
		s.match(m)
		s.matchContent(m)
		wanted = s.wanted()
		return wanted && s.found < len(s.items)
	})
	if !wanted {
		return errNoSender
	}
	return err
}

// readBelowFloor searches the offsets below s.floor for the originals of deduplicated messages.
func (s *scan) readBelowFloor(ctx context.Context, source ydb.Source) error {
	if !s.wanted() {
		return errNoSender
	}
	if s.floor == 0 {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	visit := func(m *ydb.Message) {
		s.matchContent(m)
		if !s.wanted() {
			cancel()
		}
	}
	if !s.recent {
		// A read by time gets no response if all messages are older than s.since. Source.Since avoids that by
		// checking the last message first.
		return source.Since(ctx, 0, s.since, s.floor, visit)
	}
	return source.Each(ctx, ydb.ReadRequest{Since: s.since, Credit: lookupCredit}, s.floor, visit)
}

func (s *scan) match(m *ydb.Message) {
	if m.ProducerID != s.producer {
		return
	}
	if i, ok := s.bySeq[m.SeqNo]; ok && s.offsets[i] < 0 {
		s.offsets[i] = m.Offset
		s.found++
	}
}

// matchContent records the offset of the newest message for each wanted deduplication ID. An older message may be
// outside the server's deduplication interval.
func (s *scan) matchContent(m *ydb.Message) {
	if m.WriteTime < s.since.UnixMilli() {
		return
	}
	s.recent = true
	if id, ok := content(m.Metadata); ok && s.byContent[id] != nil {
		s.newest[id] = max(s.newest[id], m.Offset)
	}
}

// resolveDuplicates gives each deduplicated message the offset of its original, the newest message with the same
// deduplication ID. It reports whether any original is still missing.
func (s *scan) resolveDuplicates() (missing bool) {
	for id, indexes := range s.byContent {
		offset, stored := s.newest[id]
		for _, i := range indexes {
			switch {
			case s.offsets[i] >= 0:
			case stored:
				s.offsets[i] = offset
				s.found++
			default:
				missing = true
			}
		}
	}
	return missing
}

func content(items []*Ydb_Topic.MetadataItem) (string, bool) {
	for _, item := range items {
		if item.GetKey() == contentKey {
			return string(item.GetValue()), true
		}
	}
	return "", false
}
