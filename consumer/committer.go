package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/consumer/internal/topology"
	"sqsgate/internal/retry"
	"sqsgate/internal/ydb"
)

const (
	// commitTimeout is how long a commit session may leave a due commit unconfirmed.
	commitTimeout = 10 * time.Second
	// commitIdle is how long a commit session stays open without a commit.
	commitIdle = 30 * time.Second
)

// errUnnamedPartition ends a commit session that was opened before a partition joined the frontier.
var errUnnamedPartition = errors.New("the commit session has not named a partition of the frontier")

// committer commits the durable offsets of a session's owners (ADR 48). It commits only on the frontier, in
// a session that names those partitions. Its only recovery is to close that session and open another. The
// owners keep serving meanwhile.
type committer struct {
	log        *slog.Logger
	topics     Ydb_Topic_V1.TopicServiceClient
	spec       *Spec
	ownership  *ownership
	assignment *assignment
	frontierOf func(topology.Map) []int64
	// refresh describes the topic and passes the result to setTopology. checkTopic verifies its identity.
	refresh, checkTopic func(context.Context) error

	wake      chan struct{} // holds a token when the inbox or the commit session has changed
	finishing chan struct{} // closed by finish
	done      chan struct{} // closed when run has returned

	mu        sync.Mutex
	requested map[int64]int64 // the inbox: offsets by partition
	described topology.Map    // the inbox: a newer description, or nil
	failure   error           // why the last commit session failed, until a commit is confirmed

	// Only run uses the rest.
	partitions topology.Map // as last described, with the offsets that the server has reported since
	frontier   []int64
	durable    map[int64]int64
	behind     map[int64]bool  // partitions whose durable offset is not committed
	reported   map[int64]int64 // committed offsets that the open commit session has reported
	retries    retrier
}

// request asks for a partition to be committed up to an offset, below which every message is durably finished.
func (c *committer) request(partition, offset int64) {
	c.mu.Lock()
	c.requested[partition] = offset
	c.mu.Unlock()
	c.signal()
}

// setTopology passes a new description of the topic, which the committer keeps. Its committed offsets may be
// lower than earlier ones, if another client has rewound them.
func (c *committer) setTopology(partitions topology.Map) {
	c.mu.Lock()
	c.described = partitions
	c.mu.Unlock()
	c.signal()
}

func (c *committer) signal() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// finish makes run return once no commit is due, or after the next failure.
func (c *committer) finish() {
	close(c.finishing)
	c.signal()
}

// lastFailure returns why commits fail, or nil.
func (c *committer) lastFailure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failure
}

func (c *committer) setFailure(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failure = err
}

// run runs one commit session after another.
func (c *committer) run(ctx context.Context) {
	defer close(c.done)
	c.retries = retrier{log: c.log, message: "failed to commit offsets; retrying"}
	for c.awaitWork(ctx) {
		err := c.runSession(ctx)
		if err == nil {
			continue
		}
		if errors.Is(err, errUnnamedPartition) {
			retry.Wait(ctx, backOff(0), c.finishing) // Splits come in bursts, and each session costs the balancer work.
			continue
		}
		if isClosed(c.finishing) {
			return
		}
		c.setFailure(err)
		// Partitions may have been removed or rewound. A refresh also ends the queue's session if the topic
		// is gone, and logs its own errors.
		described := c.refresh(ctx) == nil
		if !described || c.retries.attempt == 0 {
			err = nil // A single failure is normal when a tablet restarts.
		}
		if !c.retries.failed(ctx, err, c.finishing) {
			return
		}
	}
}

// awaitWork waits until a commit session is needed. It returns false if none will be.
func (c *committer) awaitWork(ctx context.Context) bool {
	for ctx.Err() == nil {
		finishing := isClosed(c.finishing) // before the inbox, which then has the owners' last requests
		c.takeInbox()
		if len(c.due()) > 0 {
			return true
		}
		if finishing {
			return false
		}
		if c.ownership.holdsSession() && len(c.frontier) > 0 {
			return true
		}
		select {
		case <-c.wake:
		case <-ctx.Done():
		}
	}
	return false
}

// runSession commits in one commit session. It returns nil if the session is no longer needed.
func (c *committer) runSession(ctx context.Context) error {
	named := c.frontier
	session, err := ydb.OpenCommitSession(ctx, c.topics, ydb.CommitRequest{
		Path:       c.spec.Topic,
		Consumer:   c.spec.Consumer,
		ReaderName: c.ownership.readerName,
		Partitions: named,
		Changed:    c.signal,
	})
	if err != nil {
		return err
	}
	defer session.Close()
	defer clear(c.reported)
	// The session belongs to the topic that had the path when it opened, and ends with that topic.
	if err := c.checkTopic(ctx); err != nil {
		return err
	}
	waits := newCommitWaits()
	timer := time.NewTimer(commitIdle)
	defer timer.Stop()
	for {
		finishing := isClosed(c.finishing)
		c.takeInbox()
		if err := c.takeProgress(session, waits); err != nil {
			return err
		}
		due := c.due()
		if !c.covers(named, due) {
			return errUnnamedPartition
		}
		left, err := waits.update(due)
		if err != nil {
			return err
		}
		if len(due) == 0 && finishing {
			return nil
		}
		if left > 0 {
			timer.Reset(left)
		} else {
			c.succeeded() // The session has lasted.
			if !c.ownership.holdsSession() {
				return nil
			}
		}
		if err := session.Commit(due); err != nil {
			return fmt.Errorf("committing: %w", err)
		}
		select {
		case <-c.wake:
		case <-timer.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// covers reports whether a session has named the partitions that it needs. One that shows that the queue is served
// needs the whole frontier, or another reader would get the children of a split.
func (c *committer) covers(named []int64, due map[int64]int64) bool {
	needed := maps.Keys(due)
	if c.ownership.holdsSession() {
		needed = slices.Values(c.frontier)
	}
	for partition := range needed {
		if _, found := slices.BinarySearch(named, partition); !found {
			return false
		}
	}
	return true
}

func (c *committer) succeeded() {
	c.retries.succeeded()
	c.setFailure(nil)
}

// takeInbox applies the requests and the description that have arrived.
func (c *committer) takeInbox() {
	c.mu.Lock()
	requested := maps.Clone(c.requested)
	clear(c.requested)
	described := c.described
	c.described = nil
	c.mu.Unlock()

	if described != nil {
		c.partitions = described
		for partition, offset := range c.reported {
			c.partitions.RaiseCommitted(partition, offset) // The description may be older than the report.
		}
		for partition := range c.durable {
			c.compare(partition)
		}
		c.frontier = c.frontierOf(c.partitions)
	}
	for partition, offset := range requested {
		c.durable[partition] = offset
		c.compare(partition)
	}
}

// takeProgress applies the offsets that the server has reported. It fails if the session has ended.
func (c *committer) takeProgress(session *ydb.CommitSession, waits *commitWaits) error {
	progress, err := session.Progress()
	finished := false
	for partition, offset := range progress {
		if _, assigned := c.reported[partition]; assigned {
			c.succeeded() // Every report after the first confirms a commit.
		}
		c.reported[partition] = offset
		waits.progressed(partition)
		c.assignment.noteCommitted(partition, offset)
		if p, known := c.partitions[partition]; known {
			p.Committed = offset
			c.partitions[partition] = p
			finished = finished || p.Finished()
		}
		c.compare(partition)
	}
	if finished {
		c.frontier = c.frontierOf(c.partitions)
	}
	return err
}

// compare updates whether a partition is behind.
func (c *committer) compare(partition int64) {
	if c.durable[partition] > c.partitions[partition].Committed {
		c.behind[partition] = true
	} else {
		delete(c.behind, partition)
	}
}

// due returns the offsets to commit now.
func (c *committer) due() map[int64]int64 {
	due := make(map[int64]int64)
	for partition := range c.behind {
		if _, found := slices.BinarySearch(c.frontier, partition); found {
			due[partition] = c.durable[partition]
		}
	}
	return due
}
