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
	return all[0].Replay, all[0].Found, all[0].Err
}

// Inspected is the result of Inspect for one key. Err reports corruption of that key's records.
type Inspected struct {
	Replay Recovery
	Found  bool
	Err    error
}

// InspectAll is Inspect for several keys, with one read of the journal. Results are in key order.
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
			all[i] = Inspected{Replay: s.fold.recovery, Found: s.fold.seen}
		}
	}
	return all, nil
}

// readAll folds the records that are not trimmed, up to the present end.
func (s *Scan) readAll(ctx context.Context, folds map[string]*scanResult) error {
	from, err := committed(ctx, s.topics, s.path, s.partition)
	if err != nil {
		return err
	}
	start, end, err := ydb.SourceOf(s.topics, s.path, s.partition).Bounds(ctx)
	if err != nil || max(start, from) >= end {
		return err
	}
	return s.read(ctx, from, end-1, folds, new(int64))
}
