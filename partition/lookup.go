package partition

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

const (
	lookupTimeout = 10 * time.Second
	lookupCredit  = 4 << 20
	// contentWindow is how far back to search for a message with the same deduplication ID:
	// YDB's five minutes, plus a margin for clock skew.
	contentWindow = 6 * time.Minute
	// contentKey is the metadata item newer YDB servers deduplicate by.
	contentKey = "message_deduplication_id"
)

// find reads the partition without a consumer to learn the offsets of messages that the server
// has or may have written. It matches them by producer ID and sequence number, and returns -1 for
// those not found. With duplicates set, the server has reported the messages as stored, so a
// missing one was deduplicated, and find searches for its deduplication ID instead.
func (w *writer) find(ctx context.Context, producer string, items []*pending, duplicates bool) ([]int64, error) {
	w.topic.pool.metrics.lookups.Inc()
	s := &scan{w: w, producer: producer, items: items, offsets: make([]int64, len(items)), bySeq: make(map[int64]int, len(items))}
	floor, since := items[0].floor, items[0].sent
	for i, p := range items {
		s.offsets[i] = -1
		s.bySeq[p.seq] = i
		floor = min(floor, p.floor)
		if p.sent.Before(since) {
			since = p.sent
		}
	}
	request := ydb.ReadRequest{Path: w.topic.path, Partition: w.id, Offset: floor, Credit: lookupCredit}
	if err := s.read(ctx, request, s.match); err != nil {
		return nil, fmt.Errorf("looking up offsets: %w", err)
	}
	if duplicates && s.found < len(items) && s.contents() {
		s.since = since.Add(-contentWindow)
		request.Offset, request.Since = 0, s.since
		if err := s.read(ctx, request, s.matchContent); err != nil {
			return nil, fmt.Errorf("looking up duplicates: %w", err)
		}
	}
	w.topic.pool.opts.Logger.LogAttrs(ctx, slog.LevelInfo, "looked up offsets",
		slog.String("topic", w.topic.path), slog.Int64("partition", w.id),
		slog.Int("wanted", len(items)), slog.Int("found", s.found))
	return s.offsets, nil
}

// scan is the state of one lookup.
type scan struct {
	w         *writer
	producer  string
	items     []*pending
	offsets   []int64
	found     int
	bySeq     map[int64]int
	byContent map[string][]int
	since     time.Time // start of the search by deduplication ID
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

// contents indexes the messages not found yet by deduplication ID, and reports whether there are any.
func (s *scan) contents() bool {
	s.byContent = make(map[string][]int)
	for i, p := range s.items {
		if id, ok := content(p.data.GetMetadataItems()); ok && s.offsets[i] < 0 {
			s.byContent[id] = append(s.byContent[id], i)
		}
	}
	return len(s.byContent) > 0
}

// matchContent keeps the newest message with the deduplication ID, because an older one may be
// outside the server's window. The read starts with the whole blob that contains since, so earlier
// messages are skipped here.
func (s *scan) matchContent(m *ydb.Message) {
	id, ok := content(m.Metadata)
	if !ok || m.WriteTime < s.since.UnixMilli() {
		return
	}
	for _, i := range s.byContent[id] {
		s.offsets[i] = m.Offset
	}
}

func content(items []*Ydb_Topic.MetadataItem) (string, bool) {
	for _, item := range items {
		if item.GetKey() == contentKey {
			return string(item.GetValue()), true
		}
	}
	return "", false
}

// read calls visit for each message until all are found or the current end is reached. The server
// sends nothing if a time bound leaves nothing to read, so in that case a timeout counts as the end.
func (s *scan) read(ctx context.Context, request ydb.ReadRequest, visit func(*ydb.Message)) error {
	limited, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	reader, err := ydb.OpenReader(limited, s.w.topic.pool.topics, request)
	if err != nil {
		return err
	}
	defer reader.Close()
	_, end := reader.Bounds()
	for reader.Position() < end && s.found < len(s.items) {
		messages, cost, err := reader.Read()
		var ended *ydb.PartitionEndedError
		if errors.As(err, &ended) {
			return nil
		}
		if err != nil {
			if limited.Err() != nil && ctx.Err() == nil && !request.Since.IsZero() {
				return nil
			}
			return err
		}
		for i := range messages {
			visit(&messages[i])
		}
		reader.Grant(cost)
	}
	return nil
}
