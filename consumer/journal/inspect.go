package journal

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/internal/ydb"
)

// Inspect returns the current journal of a data partition without fencing its owner, which may
// append more meanwhile. It returns false if the journal has no records of the partition.
func Inspect(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64, key Key) (Recovery, bool, error) {
	all, err := InspectAll(ctx, topics, path, partition, []Key{key})
	if err != nil {
		return Recovery{}, false, err
	}
	return all[0].Recovery, all[0].Found, all[0].Err
}

// Inspected is the result of Inspect for one key. Err reports corruption of that key's records.
type Inspected struct {
	Recovery Recovery
	Found    bool
	Err      error
}

// InspectAll returns the current journals of several data partitions in one read, without fencing their owners. Results are
// in the order of keys.
func InspectAll(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64, keys []Key) ([]Inspected, error) {
	folds := make(map[string]*scanResult, len(keys))
	for _, key := range keys {
		folds[key.Producer()] = newScanResult(key)
	}
	if err := NewScan(topics, path, partition).readAll(ctx, folds); err != nil {
		return nil, fmt.Errorf("inspecting the journal %s: %w", path, err)
	}
	all := make([]Inspected, len(keys))
	for i, key := range keys {
		s := folds[key.Producer()]
		if err := cmp.Or(s.err, s.fold.finish()); err != nil {
			all[i].Err = fmt.Errorf("inspecting the journal of partition %d: %w", key.Partition, err)
		} else {
			all[i] = Inspected{Recovery: s.fold.recovery, Found: s.fold.seen}
		}
	}
	return all, nil
}

// EachProducer calls visit with the producer ID of each untrimmed record in a journal partition, until visit returns false.
func EachProducer(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64, visit func(producer string) bool) error {
	from, end, err := untrimmed(ctx, topics, path, partition)
	if err != nil || from == end {
		return err
	}
	return readRecords(ctx, topics, path, partition, from, end-1, func() {}, func(m *ydb.Message) bool { return visit(m.ProducerID) })
}

// readAll applies all untrimmed records, up to the journal's current end, to the recovery states in folds.
func (s *Scan) readAll(ctx context.Context, folds map[string]*scanResult) error {
	from, end, err := untrimmed(ctx, s.topics, s.path, s.partition)
	if err != nil || from == end {
		return err
	}
	return s.read(ctx, from, end-1, folds, new(int64))
}

// untrimmed returns the offsets [from, end) of the records that are not trimmed. from equals end if there are no such
// records.
func untrimmed(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64) (from, end int64, err error) {
	from, err = committed(ctx, topics, path, partition)
	if err != nil {
		return 0, 0, err
	}

	start, end, err := ydb.SourceOf(topics, path, partition).Bounds(ctx)
	if err != nil || max(start, from) >= end {
		return 0, 0, err
	}
	return from, end, nil
}
