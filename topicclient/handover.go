package topicclient

import (
	"context"
	"log/slog"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/trace"

	topicapi "sqsgate/internal/ydb"
)

// handoverPatience is how long a handover waits for the session's commits before it commits with a separate call.
const handoverPatience = time.Second

// handOver is called before the SDK gives a partition back. It waits for the claimed messages, and then until their commits
// are stored, because YDB discards those that still wait. After a forced stop, the partition's context has ended.
//
// Meanwhile the SDK confirms the start of no other partition. If that is an ancestor, YDB holds the session's commits in its
// descendants, so they cannot be awaited for long.
func (r *Reader) handOver(info trace.TopicReaderPartitionReadStopResponseStartInfo) func(trace.TopicReaderPartitionReadStopResponseDoneInfo) {
	ctx := info.PartitionContext
	r.inbox.countHandover(1)
	defer r.inbox.countHandover(-1)
	offset, owed := r.inbox.awaitHandover(ctx)
	if !owed {
		return nil
	}

	committing, cancel := context.WithTimeout(ctx, topicapi.ResponseTimeout)
	defer cancel()
	inSession := topicoptions.WithCommitOffsetReadSessionID(info.ReaderConnectionID)
	err := r.consumer.Driver.Topic().CommitOffset(committing, r.topic, info.PartitionID, r.consumer.Name, offset, inSession)
	if err != nil && ctx.Err() == nil {
		r.warn("cannot commit before a handover; messages may be delivered again", slog.Int64("partition", info.PartitionID), slog.Any("error", err))
	}
	return nil
}

func (in *inbox) countHandover(change int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.handovers += change
	for _, a := range in.assigned {
		a.owedSince = time.Now()
	}
	in.wakePump.send()
	in.notify()
}

// awaitHandover waits for the assignment with the given context. It returns the offset that is still to be committed.
func (in *inbox) awaitHandover(ctx context.Context) (offset int64, owed bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	a := in.byContext(ctx)
	if a == nil {
		return 0, false
	}
	a.stopDelivered = true
	if in.await(ctx, func() bool { return a.claimed == 0 }) != nil {
		return 0, false
	}

	patient, cancel := context.WithTimeout(ctx, handoverPatience)
	defer cancel()
	owed = in.await(patient, func() bool { return !a.owesCommit() }) != nil
	return a.finished, owed && ctx.Err() == nil
}
