package topicclient

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/trace"

	"sqsgate/internal/repeats"
	"sqsgate/internal/retry"
	topicapi "sqsgate/internal/ydb"
)

const (
	// commitInterval is how long finished messages gather before their commits are sent. After a round with many messages it
	// is busyCommitInterval, so that few rounds end in the middle of a chunk.
	commitInterval, busyCommitInterval = 5 * time.Millisecond, 100 * time.Millisecond
	// commitTimeout is how long the server may leave a commit unacknowledged before the session is replaced.
	commitTimeout = 30 * time.Second
	// orphanTimeout is how long the server may take to ask for a partition whose ancestor has gone to another Reader.
	orphanTimeout = 10 * time.Second
	// chunkMessages limits a read from the SDK. The messages of a partly finished read must be committed one by one.
	chunkMessages = 512
	// restartPause separates two sessions, so that the server can store the last commits of the first.
	restartPause = 100 * time.Millisecond
	// rejectedStarts is how often the first session is tried again, because a node may not know a new consumer yet.
	rejectedStarts = 6
)

// startSession starts a reader of the SDK, which reconnects by itself.
func (r *Reader) startSession() (*topicreader.Reader, error) {
	var logged repeats.Line
	logReconnect := func(info trace.TopicReaderReconnectStartInfo) func(trace.TopicReaderReconnectDoneInfo) {
		if info.Reason != nil && logged.ShouldLog(info.Reason) {
			r.warn("the read session has failed", slog.Any("error", info.Reason))
		}
		return nil
	}
	options := []topicoptions.ReaderOption{
		ReaderDecoders(),
		topicoptions.WithReaderCommitTimeLagTrigger(time.Millisecond), // It joins the commits of one call of sendCommits.
		topicoptions.WithReaderGetPartitionStartOffset(r.inbox.startOffset),
		topicoptions.WithReaderTrace(r.inbox.trace()),
		topicoptions.WithReaderTrace(trace.Topic{OnReaderReconnect: logReconnect, OnReaderPartitionReadStopResponse: r.handOver}),
	}
	options = append(options, r.sdkOptions...)
	// With a round trip for each commit, the commits would fall ever further behind the application.
	options = append(options, topicoptions.WithReaderCommitMode(topicoptions.CommitModeAsync))
	return r.consumer.Driver.Topic().StartReader(r.consumer.Name, topicoptions.ReadTopic(r.topic), options...)
}

// run serves one session after the other, until ctx ends or an error cannot be retried.
func (r *Reader) run(ctx context.Context, session *topicreader.Reader) error {
	for attempt := 0; ; attempt++ {
		err := r.serve(ctx, session)

		pause := restartPause
		if err != nil {
			if r.inbox.wasAccepted() || attempt >= rejectedStarts || !ydb.IsOperationError(err, Ydb.StatusIds_BAD_REQUEST) {
				return err
			}
			pause = retry.Delay(attempt)
		}
		if !retry.Wait(ctx, pause, nil) {
			return ctx.Err()
		}
		if session, err = r.startSession(); err != nil {
			return err
		}
	}
}

// serve sends the commits of a session, and closes it. It returns nil if the session must be replaced.
func (r *Reader) serve(ctx context.Context, session *topicreader.Reader) error {
	serving, stop := context.WithCancelCause(ctx)
	pumped := make(chan struct{})
	go func() {
		defer close(pumped)
		stop(r.pump(serving, session))
	}()
	defer func() {
		stop(nil)
		<-pumped
		r.inbox.noteSessionEnd()
		closeSession(session)
	}()

	for {
		ended := context.Cause(serving) // Checking this first lets the last round send everything.
		entries := r.inbox.takeCommits()
		if err := errors.Join(ended, sendCommits(session, entries)); err != nil {
			return err
		}
		restart, wait := r.inbox.checkSession()
		if restart {
			return nil
		}
		wait = min(wait, r.inbox.interruptHanging())

		interval := commitInterval
		if len(entries) >= chunkMessages {
			interval = busyCommitInterval
		}
		retry.Wait(serving, interval, nil)
		retry.Wait(serving, wait, r.inbox.wakeSession)
	}
}

func closeSession(session *topicreader.Reader) {
	// If the SDK's reader is closed just as it begins to connect, its Close blocks until the context ends.
	connecting, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = session.WaitInit(connecting) // After a failure, the SDK is past that point too.

	closing, cancel := context.WithTimeout(context.Background(), topicapi.ResponseTimeout)
	defer cancel()
	_ = session.Close(closing) // Reader.Close reports the missing commits.
}

// pump moves messages from the SDK to the inbox.
func (r *Reader) pump(ctx context.Context, session *topicreader.Reader) error {
	for {
		for !r.inbox.wantsMessages() {
			if !retry.Wait(ctx, time.Second, r.inbox.wakePump) {
				return ctx.Err()
			}
			if partitions := r.inbox.shed(); len(partitions) > 0 {
				r.warn("slow or failing partitions have filled the buffer; their messages will be read again", slog.Any("partitions", partitions))
			}
		}
		batch, err := session.ReadMessagesBatch(ctx, topicreader.WithBatchMaxCount(chunkMessages))
		if err != nil {
			return err
		}
		r.inbox.add(batch)
	}
}

// sendCommits passes finished messages to the SDK.
func sendCommits(session *topicreader.Reader, entries []fetched) error {
	for len(entries) > 0 {
		first := entries[0]
		batch := first.chunk.batch
		count := first.chunk.count
		var offsets topicreader.CommitRangeGetter = batch
		if count > len(entries) || first.stored.Offset != first.chunk.firstOffset || entries[count-1].chunk != first.chunk {
			offsets = first.stored
			count = 1
		}
		// If the partition is lost, its next reader gets the messages again.
		if err := session.Commit(batch.Context(), offsets); err != nil && batch.Context().Err() == nil {
			return err
		}
		entries = entries[count:]
	}
	return nil
}

// takeCommits returns the messages that were finished since the last call, partition by partition.
func (in *inbox) takeCommits() (entries []fetched) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, a := range in.assigned {
		entries = append(entries, a.toCommit...)
		a.toCommit = nil
	}
	return entries
}

// checkSession reports whether the session must be replaced now, or else how long to wait if nothing changes. Before a
// replacement, the application finishes its batches, so that none is repeated.
func (in *inbox) checkSession() (restart bool, wait time.Duration) {
	in.mu.Lock()
	defer in.mu.Unlock()
	wait = 24 * time.Hour
	settled := true
	for _, a := range in.assigned {
		left := commitTimeout - time.Since(a.owedSince)
		if in.handovers > 0 { // It can hold up commits; see handOver.
			left = commitTimeout
		}
		awaitsCommit := a.owesCommit() && left > 0
		if awaitsCommit {
			wait = min(wait, left)
		}
		if awaitsCommit || a.claimed > 0 {
			settled = false
		}

		if a.exhausted() {
			in.restarting = true
			if a.endsWithGap() {
				in.gapEnds[a.partition] = a.endAtStart
			}
		}
		if a.owesCommit() && !awaitsCommit {
			in.restarting = true
		}
		if a.orphaned() {
			wait = min(wait, time.Second)
			in.restarting = in.restarting || time.Since(in.lastLoss) > orphanTimeout
		}
	}
	return in.restarting && settled, wait
}

// noteSessionEnd forgets a session that is about to be closed.
func (in *inbox) noteSessionEnd() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.silentAt = map[int64]int64{}
	for _, a := range in.assigned {
		if a.progress == 0 && a.received == a.committed {
			in.silentAt[a.partition] = a.received
		}
	}
	in.dropAll()
}

// wasAccepted reports whether the server has ever accepted a session.
func (in *inbox) wasAccepted() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.sessions > 0
}

// awaitCommits waits for the acknowledgements, except those of partitions that are lost.
func (in *inbox) awaitCommits(ctx context.Context) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.await(ctx, func() bool { return !slices.ContainsFunc(in.assigned, (*assignment).owesCommit) })
}
