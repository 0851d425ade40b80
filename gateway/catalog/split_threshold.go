package catalog

import (
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/retry"
)

// YDB splits a partition when its bytes per second exceed a threshold. A FIFO partition with small messages is
// throttled by the gateway's message rate limit before it reaches that threshold. The gateway therefore lowers the
// threshold so that such a partition splits. See docs/adr/0054-lower-the-split-threshold.md.
const (
	// loweredShare is the new split threshold, as a fraction of the throttled partition's byte rate.
	loweredShare = 0.6
	// A split threshold at or below reachableShare of the throttled partition's byte rate already causes a split, and
	// needs no change.
	reachableShare = 0.9
	// lowestUpUtilization leaves room for a positive down_utilization_percent below it.
	lowestUpUtilization = 2

	// maxHeldBack bounds the queued reports of throttled partitions. Dropping one is harmless, because a partition
	// that is still throttled reports again.
	maxHeldBack = 256
	// thresholdTimeout bounds one attempt to lower a threshold, because topics are handled one at a time.
	thresholdTimeout = 10 * time.Second
	// A topic's throttling reports are ignored for firstThresholdPause after an attempt to lower its split threshold.
	// Each failure doubles the pause, because rejected requests count against the database's quota of schema
	// operations too.
	firstThresholdPause = 5 * time.Second
	lastThresholdPause  = 10 * time.Minute
)

type heldBack struct {
	topic          string
	bytesPerSecond int64
}

type thresholdPause struct {
	until    time.Time
	failures int
}

// splitThresholds lowers the split thresholds of throttled FIFO topics.
type splitThresholds struct {
	log    *replica.Log
	server *scheme.Client
	logger *slog.Logger

	heldBack chan heldBack
}

// HeldBack tells the catalog that the message rate limit throttles a partition of a FIFO topic, which therefore accepts
// only bytesPerSecond. topic is an absolute path. The catalog then lowers the topic's split threshold in the
// background. HeldBack does not block.
func (c *Catalog) HeldBack(topic string, bytesPerSecond int64) {
	select {
	case c.thresholds.heldBack <- heldBack{topic, bytesPerSecond}:
	default:
	}
}

// run lowers the split thresholds of the topics that were reported to HeldBack, until ctx ends.
func (s *splitThresholds) run(ctx context.Context) {
	backoff := retry.Backoff{First: firstThresholdPause, Last: lastThresholdPause}
	pauses := make(map[string]thresholdPause)

	for {
		var report heldBack
		select {
		case report = <-s.heldBack:
		case <-ctx.Done():
			return
		}

		maps.DeleteFunc(pauses, func(_ string, p thresholdPause) bool { return time.Since(p.until) > lastThresholdPause })
		pause := pauses[report.topic]
		if time.Now().Before(pause.until) {
			continue
		}

		failures := 0
		if err := s.lower(ctx, report); err != nil && ctx.Err() == nil {
			failures = pause.failures + 1
			s.logger.LogAttrs(ctx, slog.LevelWarn, "cannot lower the split threshold of a topic that is at its message rate",
				slog.String("topic", report.topic), slog.Any("error", err))
		}
		pauses[report.topic] = thresholdPause{until: time.Now().Add(backoff.Whole(failures)), failures: failures}
	}
}

// lower alters the reported topic if the gateway manages its split threshold and a lower threshold would
// cause a split.
func (s *splitThresholds) lower(ctx context.Context, report heldBack) error {
	entries := s.log.EntriesOn(report.topic)
	i := slices.IndexFunc(entries, func(e replica.Entry) bool { return e.Bound && mayHaveCreatedTopic(&e.Queue) })
	if i < 0 {
		return nil
	}
	q := &entries[i].Queue

	ctx, cancel := context.WithTimeout(ctx, thresholdTimeout)
	defer cancel()

	var percent int32
	err := s.server.Change(ctx, q.Topic, func(t *Ydb_Topic.DescribeTopicResult) (*Ydb_Topic.AlterTopicRequest, error) {
		if err := checkTopic(q, t); err != nil {
			return nil, err
		}
		lowered, helps := loweredThreshold(t, report.bytesPerSecond)
		if !helps || !managesThreshold(q, t) {
			return nil, nil
		}
		percent = lowered
		return alterThreshold(q.Topic, percent), nil
	})

	if err == nil && percent > 0 {
		s.logger.LogAttrs(ctx, slog.LevelInfo, "lowered the split threshold of a topic that is at its message rate",
			slog.String("topic", q.Topic), slog.Int("up_utilization_percent", int(percent)))
	}
	return err
}

// managesThreshold reports whether a gateway has created the topic t of q, and nobody else has changed how it splits.
func managesThreshold(q *Queue, t *Ydb_Topic.DescribeTopicResult) bool {
	if !mayHaveCreatedTopic(q) || !hasOwnSplitting(t) {
		return false
	}

	thresholds := t.GetPartitioningSettings().GetAutoPartitioningSettings().GetPartitionWriteSpeed()
	up := thresholds.GetUpUtilizationPercent()
	down := thresholds.GetDownUtilizationPercent()
	asCreated := up == upUtilization && down == downUtilization
	asLowered := up < upUtilization && down == loweredDownUtilization(up)
	return asCreated || asLowered
}

// hasOwnSplitting reports whether t has the autopartitioning strategy and window that a gateway gives its topics.
func hasOwnSplitting(t *Ydb_Topic.DescribeTopicResult) bool {
	auto := t.GetPartitioningSettings().GetAutoPartitioningSettings()
	scalesUp := auto.GetStrategy() == Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP
	return scalesUp && auto.GetPartitionWriteSpeed().GetStabilizationWindow().AsDuration() == stabilizationWindow
}

// loweredDownUtilization returns the down_utilization_percent that marks a split threshold as lowered by a gateway.
// The value has no other effect on a topic that only scales up.
func loweredDownUtilization(up int32) int32 { return up - 1 }

// loweredThreshold returns the split threshold (up_utilization_percent) for a partition that is throttled at
// bytesPerSecond. The second result is true if the new threshold would split the partition and the current one does
// not.
func loweredThreshold(t *Ydb_Topic.DescribeTopicResult, bytesPerSecond int64) (percent int32, helps bool) {
	current := t.GetPartitioningSettings().GetAutoPartitioningSettings().GetPartitionWriteSpeed().GetUpUtilizationPercent()
	utilization := 100 * float64(bytesPerSecond) / float64(max(1, t.GetPartitionWriteSpeedBytesPerSecond()))
	if float64(current) <= reachableShare*utilization {
		return current, false
	}

	percent = max(lowestUpUtilization, int32(math.Round(loweredShare*utilization)))
	return percent, percent < current && float64(percent) <= utilization
}

func alterThreshold(topic string, up int32) *Ydb_Topic.AlterTopicRequest {
	return &Ydb_Topic.AlterTopicRequest{
		Path: topic,
		AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{
			AlterAutoPartitioningSettings: &Ydb_Topic.AlterAutoPartitioningSettings{
				SetPartitionWriteSpeed: &Ydb_Topic.AlterAutoPartitioningWriteSpeedStrategy{
					SetUpUtilizationPercent:   &up,
					SetDownUtilizationPercent: new(loweredDownUtilization(up)),
				},
			},
		},
	}
}
