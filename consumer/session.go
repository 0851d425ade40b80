package consumer

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/journal"
	"sqsgate/internal/ondemand"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

// drainTimeout bounds how long a graceful stop waits for its last commits.
const drainTimeout = time.Second

// errJournalResized restarts a queue whose journal topic was enlarged, or recreated by another shard.
var errJournalResized = errors.New("the number of partitions of the journal topic has changed")

// session is one attempt to serve a queue. It runs the partition owners, the topology refreshes and the offset commits,
// and is replaced after a failure.
type session struct {
	*loopEnv // the dependencies that the session passes to its partition owners

	log        *slog.Logger
	assignment *assignment
	stopping   <-chan struct{} // closed when the queue begins to stop

	end       context.CancelCauseFunc     // ends the session without a graceful stop
	ended     <-chan struct{}             // closed when the session ends
	spawn     func(func(context.Context)) // starts a goroutine that ends with the session
	wait      func()                      // waits for the goroutines that spawn has started
	openings  chan struct{}               // bounds how many partitions are opened at a time
	refreshes *ondemand.Task              // refreshes the topology
	polls     *ondemand.Task              // checks whether the topology needs a refresh
	topicID   string                      // identity of the topic; it does not change once prepare has returned
	stalls    map[int64]stall             // by partition; only session.serve uses it
	// journalSize is the number of partitions that session.prepare has found in the journal topic.
	journalSize int64
	// described is the topic's partition count at the last refresh.
	described   int
	groupsMoved func(ctx context.Context, path string, partitions int) // see Options; may be nil
	// refreshRetries is used only by updateTopology.
	refreshRetries retry.Loop

	mu             sync.Mutex
	scans          map[int64]*journal.Scan // by journal partition
	entered        map[int64]bool          // the partitions that have begun to open
	refreshWaiters []chan<- error          // callers that wait for the next topology refresh
}

// serve serves all partitions of the queue until the queue is stopped or the session is ended. opened reports
// whether it started their owners.
func (s *session) serve(ctx context.Context) (opened bool, err error) {
	defer s.finish()
	if err := s.prepare(ctx); err != nil {
		return false, err
	}
	if err := s.client.locateRecords(ctx, s.journalSize, s.assignment.partitionIDs()); err != nil {
		return false, err
	}
	if err := s.ownership.awaitOwnership(ctx); err != nil {
		return false, err
	}
	s.ownership.home.HandOff(ctx, s.ownership.queue)
	s.spawn(s.committer.Run)
	s.assignment.opened(s)
	s.startOwners(ctx)

	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			s.reportStalls()
			if !s.unused() {
				s.polls.Wake()
			}
		case <-s.stopping:
			s.handOffAll()
			retry.Wait(ctx, drainTimeout, s.committer.Finish())
			return true, nil
		case <-ctx.Done():
			return true, context.Cause(ctx)
		}
	}
}

// prepare describes the partitions of the data topic and ensures that the journal topic exists. The journal is created only
// once the data topic has been found, so that a deleted queue leaves no journal behind.
func (s *session) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	s.assignment.reset()
	s.window.Loaded(s.window.Missing()...) // Reset the partitions that sends wait for. Each new owner registers again.
	var described *Ydb_Topic.DescribeTopicResult
	var describing sync.WaitGroup
	describing.Go(func() { described, _ = s.client.describeJournal(ctx) }) // after an error, Ensure tries again
	err := s.loadFirstTopology(ctx)
	if err != nil {
		cancel()
	}
	describing.Wait()
	if err != nil {
		return err
	}

	active, _, _, _ := s.assignment.partitionCounts()
	info, err := s.client.journals.Ensure(ctx, s.client.journalTopic, s.spec.newJournalPartitions(active), described)
	if err != nil {
		return err
	}
	s.client.journalRetention = info.Kept
	s.pace.setSpeed(info.Speed)
	s.journalSize = info.Partitions
	return nil
}

// checkJournal restarts the queue if the journal topic was removed or resized, because gateways could then disagree on
// which journal partition to use. It must precede the first write, which permanently binds a producer ID to its journal
// partition. The check is skipped if session.prepare has just made it.
func (s *session) checkJournal(ctx context.Context, partition int64) error {
	placed, _, _ := s.assignment.lookup(partition)
	if again := s.noteEntered(partition); !again && !placed.IsNew {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	described, err := s.client.describeJournal(ctx)
	switch {
	case err != nil:
		return err
	case described == nil:
		err = errNoJournal
	case ydb.PartitionCount(described) != s.journalSize:
		err = errJournalResized
	default:
		return nil
	}
	s.end(err)
	return err
}

// noteEntered records that a partition begins to open, and reports whether it has done so before.
func (s *session) noteEntered(partition int64) (again bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.entered == nil {
		s.entered = make(map[int64]bool)
	}
	again = s.entered[partition]
	s.entered[partition] = true
	return again
}

// startOwners starts an owner for each partition that lacks one, except for fully committed parents.
func (s *session) startOwners(ctx context.Context) {
	var loops []func()
	s.assignment.addOwners(s, func(partition int64, initial status) *owner {
		o, serve := newOwner(ctx, s.loopEnv, s.log, partition, initial)
		loops = append(loops, serve)
		return o
	})
	for _, serve := range loops {
		s.spawn(func(context.Context) { serve() })
	}
}

// The following methods, and session.enter, implement supervisor.

func (s *session) ownerChanged()     { s.assignment.ownerChanged() }
func (s *session) rejection() error  { return s.assignment.rejection() }
func (s *session) abort(cause error) { s.end(cause) }

// mayRetry reports whether a failed partition may be reopened. Without a coordinated Home, it first refreshes the topology,
// which ends the session if another process has taken the queue over. Reopening would fence that process.
func (s *session) mayRetry(ctx context.Context) bool {
	if s.ownership.holdsSession() {
		_ = s.refresh(ctx) // Other errors are harmless: fencing the journal keeps the queue consistent.
	}
	return ctx.Err() == nil && !isClosed(s.ended)
}

func (s *session) handOffAll() {
	var wg sync.WaitGroup
	for _, o := range s.assignment.all() {
		wg.Go(o.handOff)
	}
	wg.Wait()
}

func (s *session) finish() {
	s.end(nil)
	s.polls.Close()
	s.refreshes.Close() // a running topology refresh may still start owners
	s.wait()
	s.assignment.dropOwners()
}
