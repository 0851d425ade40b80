package consumer

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/consumer/internal/dedup"
	"sqsgate/consumer/lease"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// fillWindow adds the partitions whose owners have failed to the window, until ctx ends.
func (s *session) fillWindow(ctx context.Context) {
	retries := retry.Loop{Log: s.log, Message: "failed to read deduplication IDs"}
	var failed *owner
	find := func() bool {
		for _, partition := range s.window.Missing() {
			failed = s.assignment.of(partition)
			if failed != nil && failed.status().failure != nil {
				return true
			}
		}
		return false
	}
	for s.assignment.changes.await(ctx, find) {
		if err := s.loadUnserved(ctx, failed); err == nil {
			s.window.Loaded(failed.partition)
			retries.Succeeded()
		} else if !retries.Failed(ctx, err, nil, slog.Int64("partition", failed.partition)) {
			return
		}
	}
}

// loadUnserved adds a partition to the window without fencing its journal.
func (s *session) loadUnserved(ctx context.Context, o *owner) error {
	end, err := s.client.source(o.partition).End(ctx)
	if err != nil {
		return err
	}
	recent, err := s.client.hasRecentMessage(ctx, o.partition, end, dedup.Interval+ydb.TransactionSlack)
	if err != nil || !recent {
		return err
	}
	m, err := s.lineage.inspectKeys(ctx, o.partition)
	if err != nil {
		return err
	}
	m.Step(time.Now().UnixMilli(), lease.Input{Kind: lease.Committed, Upto: o.status().committed})
	notePurgeMarks(s.rules, s.window, o.partition, m)
	if err := s.loadAncestors(ctx, o.partition, m); err != nil {
		return err
	}
	eachKept(o.partition, m, s.window.Add)
	return newUnloadedSends(s.rules, s.client, s.window, o.partition, m).add(ctx)
}

// loadAncestors adds the inherited keys that the machine of an unserved partition lacks. An unfinished ancestor adds them itself.
func (s *session) loadAncestors(ctx context.Context, partition int64, m *lease.Machine) error {
	if m.KnowsAncestorIDs() || len(s.assignment.unfinishedAncestors(partition)) > 0 {
		return nil
	}

	from, err := s.lineage.inheritedFromAll(ctx, partition)
	if err != nil {
		return err
	}
	for _, set := range from.keys {
		set.addTo(s.window)
	}
	return nil
}
