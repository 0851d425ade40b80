package partition

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"time"

	"sqsgate/internal/ydb"
)

// searchTimeout limits the scan of one partition.
const searchTimeout = 5 * time.Minute

// maxSearched limits the cached search results per ancestor, in messages.
const maxSearched = 1024

// skipInAncestors filters out the messages that are already in an ancestor of the partition. They were
// written before the split, by a call that may have missed the acknowledgement. An ancestor accepts
// no more writes, so the result is final.
func (s *Sequence) skipInAncestors(ctx context.Context, m *Map, id int64, messages []Numbered) ([]Numbered, error) {
	ancestors := m.ancestors(id)
	if len(ancestors) == 0 {
		return messages, nil
	}
	for _, ancestor := range ancestors {
		if err := s.search(ctx, ancestor, messages); err != nil {
			return nil, fmt.Errorf("searching partition %d for moved messages: %w", ancestor, err)
		}
	}
	var left []Numbered
	for i := range messages {
		stored := false
		for _, ancestor := range ancestors {
			stored = stored || messages[i].Tried && s.searched[ancestor][messages[i].Number]
		}
		if !stored {
			left = append(left, messages[i])
		}
	}
	return left, nil
}

// ancestors returns the listed partitions that a partition was split from, at any depth.
func (m *Map) ancestors(id int64) (list []int64) {
	info, _ := m.Info(id)
	for _, parent := range info.Parents {
		if _, listed := m.Info(parent); listed {
			list = append(append(list, parent), m.ancestors(parent)...)
		}
	}
	return list
}

// search finds out which of the tried messages are in an ancestor, unless that is cached.
func (s *Sequence) search(ctx context.Context, ancestor int64, messages []Numbered) error {
	known := s.searched[ancestor]
	wanted := make(map[int64]bool)
	var since int64
	for i := range messages {
		number := messages[i].Number
		if _, done := known[number]; !messages[i].Tried || done {
			continue
		}
		wanted[number] = false
		if at := messages[i].Since; len(wanted) == 1 || at < since {
			since = at
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	if err := s.scan(ctx, ancestor, time.UnixMilli(since), wanted); err != nil {
		return err
	}
	if s.searched == nil {
		s.searched = make(map[int64]map[int64]bool)
	}
	if known == nil || len(known) > maxSearched {
		s.searched[ancestor] = wanted // evicted numbers are searched for again
	} else {
		maps.Copy(known, wanted)
	}
	s.pool.opts.Logger.LogAttrs(ctx, slog.LevelInfo, "searched a split partition for moved messages",
		slog.String("topic", s.path), slog.Int64("partition", ancestor), slog.Int("wanted", len(wanted)))
	return nil
}

// skipInPartition filters out the messages that are already in the partition. It is needed when the server has no sequence
// number for the producer, which it evicts when it has too many. The caller holds the session, so no other one writes.
func (s *Sequence) skipInPartition(ctx context.Context, id int64, messages []Numbered) ([]Numbered, error) {
	wanted := make(map[int64]bool)
	since := int64(math.MaxInt64)
	for i := range messages {
		if messages[i].Tried {
			wanted[messages[i].Number] = false
			since = min(since, messages[i].Since)
		}
	}
	if len(wanted) == 0 {
		return messages, nil
	}
	newest, err := s.newest(ctx, id)
	if err == nil && newest >= since { // otherwise the server would send nothing
		err = s.scan(ctx, id, time.UnixMilli(since), wanted)
	}
	if err != nil {
		return nil, fmt.Errorf("searching for moved messages: %w", err)
	}
	return slices.DeleteFunc(messages, func(m Numbered) bool { return wanted[m.Number] }), nil
}

// newest returns the write time of a partition's last message in Unix milliseconds, or -1 if it is empty.
func (s *Sequence) newest(ctx context.Context, id int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	source := ydb.SourceOf(s.pool.topics, s.path, id)
	end, err := source.End(ctx)
	if err != nil || end == 0 {
		return -1, err
	}
	last, ok, err := source.At(ctx, end-1)
	if !ok {
		return -1, err
	}
	return last.WriteTime, nil
}

// scan reads a partition to its current end and marks the numbers in wanted that it finds.
func (s *Sequence) scan(ctx context.Context, ancestor int64, since time.Time, wanted map[int64]bool) error {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	producer, left := ProducerOf(s.producer, ancestor), len(wanted)
	reader, err := ydb.OpenReader(ctx, s.pool.topics, ydb.ReadRequest{Path: s.path, Partition: ancestor, Since: since, Credit: lookupCredit})
	if err != nil {
		return err
	}
	defer reader.Close()
	_, end := reader.Bounds()
	for reader.Position() < end && left > 0 {
		messages, cost, err := reader.Read()
		var ended *ydb.PartitionEndedError
		if errors.As(err, &ended) {
			return nil // an ancestor reports its end even if all its messages are older than since
		}
		if err != nil {
			return err
		}
		for i := range messages {
			if found, asked := wanted[messages[i].SeqNo]; asked && !found && messages[i].ProducerID == producer {
				wanted[messages[i].SeqNo] = true
				left--
			}
		}
		reader.Grant(cost)
	}
	return nil
}
