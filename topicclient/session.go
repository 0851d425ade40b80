package topicclient

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/retry"
	topicapi "sqsgate/internal/ydb"
)

const (
	// sendInterval separates two rounds of requests, so that finished messages share their commits.
	sendInterval = 5 * time.Millisecond
	// checkInterval is how often a session with unsettled messages looks at its time limits.
	checkInterval = 250 * time.Millisecond
	// commitTimeout is how long the server may leave a commit unacknowledged before the session is replaced.
	commitTimeout = 30 * time.Second
	// maxRejections is how often a rejected session is tried again, because a node may not know a new consumer yet.
	maxRejections = 6
	// healthyAfter is how long a session must last for earlier failures to be forgotten.
	healthyAfter = 10 * time.Second
)

// session is one read session. One goroutine receives, and another sends, so that neither blocks the other. The mutex of
// the inbox guards the fields that change.
type session struct {
	*Reader
	stream readStream
	fail   context.CancelCauseFunc
	byID   map[int64]*assignment
	flow   flow
	// lastID is that of the newest assignment. leftAt has its value when a partition left before it had ended; see orphaned.
	lastID int64
	leftAt map[int64]int64
	// graph describes the partitions, and offsets also their commits, for which every tablet must respond.
	graph, offsets *describer
}

// run serves one session after the other, until ctx ends or the server keeps rejecting them.
func (r *Reader) run(ctx context.Context) error {
	loop := retry.Loop{Log: r.log, Message: "the read session has failed"}
	rejections := 0
	for {
		began := time.Now()
		err := r.serve(ctx)
		healthy := time.Since(began) >= healthyAfter
		if healthy {
			loop.Succeeded()
			rejections = 0
		}
		if errors.Is(err, ErrDriverClosed) || (rejected(err) && rejections == maxRejections) {
			return err
		}
		if rejected(err) && !healthy {
			rejections++
			err = nil // It is normal for a new consumer, and is returned if it lasts.
		}
		if !loop.Failed(ctx, err, nil) {
			return ctx.Err()
		}
	}
}

// rejected reports whether an error lasts until somebody changes the topic, the permissions or the program.
func rejected(err error) bool {
	invalid := topicapi.Is(err, Ydb.StatusIds_BAD_REQUEST) || topicapi.Is(err, Ydb.StatusIds_UNSUPPORTED)
	return invalid || topicapi.Missing(err) || topicapi.Denied(err)
}

// serve runs one session, and returns why it has ended.
func (r *Reader) serve(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	timeOut := func() { fail(topicapi.ErrNoResponse) }
	stream, err := r.openStream(ctx, timeOut, nil)
	if err != nil {
		return err
	}
	s := &session{
		Reader: r, stream: stream, fail: fail, byID: map[int64]*assignment{}, leftAt: map[int64]int64{},
		flow:  flow{shedTo: map[int64]int64{}},
		graph: r.newDescriber(""), offsets: r.newDescriber(r.consumer.Name),
	}
	r.inbox.update(func() { r.inbox.sessions++ })

	received := make(chan struct{})
	go func() {
		defer close(received)
		fail(s.receiveAll(ctx))
	}()
	for ctx.Err() == nil {
		requests, wait := s.plan(ctx)
		if len(requests) > 0 {
			_ = topicapi.Await(timeOut, func() error { return s.send(requests) }) // receiveAll reports the cause.
			retry.Wait(ctx, sendInterval, nil)
			continue
		}
		s.warnOfFullBuffer()
		retry.Wait(ctx, wait, r.inbox.wakeSession)
	}
	<-received

	r.inbox.update(func() {
		for _, a := range s.byID {
			s.drop(a)
		}
	})
	return context.Cause(ctx)
}

func (s *session) send(requests []*fromClient) error {
	for _, request := range requests {
		if err := s.stream.Send(request); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) receiveAll(ctx context.Context) error {
	for {
		response, data, err := receive(s.stream)
		if err != nil {
			return err
		}
		s.inbox.update(func() {
			s.noteData(data)
			s.noteResponse(ctx, response)
		})
	}
}

// noteData buffers the messages of a response. The mutex is held.
func (s *session) noteData(data readResponse) {
	s.flow.credit -= data.cost
	for id, entries := range data.entries {
		if a := s.byID[id]; a != nil && !a.stopping {
			s.inbox.noteOverflow(a)
			a.add(entries...)
			a.backlogAt = time.Time{}
			if data.cost >= s.inbox.window/2 {
				a.backlogAt = time.Now()
			}
		}
	}
}

// noteResponse records any other message of the server. The mutex is held.
func (s *session) noteResponse(ctx context.Context, response *fromServer) {
	if start := response.GetStartPartitionSessionRequest(); start != nil {
		a := &assignment{
			id:        start.GetPartitionSession().GetPartitionSessionId(),
			partition: start.GetPartitionSession().GetPartitionId(),
			committed: start.GetCommittedOffset(),
		}
		a.waitWarnings.Interval = warningInterval
		if start.GetPartitionOffsets().GetEnd() > a.committed {
			a.backlogAt = time.Now()
		}
		a.ctx, a.cancel = context.WithCancel(ctx)
		s.byID[a.id] = a
		s.lastID = a.id
		s.inbox.assigned = append(s.inbox.assigned, a)
		s.goroutines.Go(func() { s.prepare(a) })
	}

	if stop := response.GetStopPartitionSessionRequest(); stop != nil {
		if a := s.byID[stop.GetPartitionSessionId()]; a != nil && stop.GetGraceful() {
			a.stopping = true
		} else if a != nil {
			s.drop(a)
		}
	}

	if end := response.GetEndPartitionSession(); end != nil && s.byID[end.GetPartitionSessionId()] != nil {
		s.byID[end.GetPartitionSessionId()].ended = true
	}

	// A split partition must be committed to its end, even if the server has skipped its last messages.
	if status := response.GetPartitionSessionStatusResponse(); status != nil {
		end := status.GetPartitionOffsets().GetEnd()
		if a := s.byID[status.GetPartitionSessionId()]; a != nil && a.ended && !a.stopping && a.received < end {
			a.add(fetched{offset: end - 1, origin: &origin{writtenAt: time.Now().UnixMilli()}})
		}
	}

	for _, commit := range response.GetCommitOffsetResponse().GetPartitionsCommittedOffsets() {
		if a := s.byID[commit.GetPartitionSessionId()]; a != nil {
			a.committed = max(a.committed, commit.GetCommittedOffset())
			if a.complete() {
				s.offsets.hurry.send() // Its children may be waiting.
			}
		}
	}
}

// drop forgets an assignment. The mutex is held.
func (s *session) drop(a *assignment) {
	if !a.complete() {
		s.leftAt[a.partition] = s.lastID
	}
	delete(s.byID, a.id)
	s.inbox.drop(a)
}

// plan returns the requests that are due, and how long to wait if there are none and nothing changes.
func (s *session) plan(ctx context.Context) (requests []*fromClient, wait time.Duration) {
	in := s.inbox
	in.mu.Lock()
	defer in.mu.Unlock()
	now := time.Now()
	wait = forever
	var commits, stopped, orphans []*assignment
	for _, a := range in.assigned {
		s.trim(now, a)
		ready := a.prepared && !a.started && !a.held && !s.worksOnAncestor(a)
		switch {
		case a.stopping && a.settled(): // YDB would discard a commit that still waits.
			requests = append(requests, stopResponse(a))
			stopped = append(stopped, a)
		case ready && s.orphaned(a):
			orphans = append(orphans, a)
		case ready:
			requests = append(requests, startResponse(a))
			a.started = true
		case a.ended && !a.endAsked:
			requests = append(requests, topicapi.StatusRequest(a.id))
			a.endAsked = true
		}

		if a.owesCommit() && a.commitSent <= a.committed {
			commits = append(commits, a)
			a.commitSent = a.finished
			a.commitSentAt = now
		}
		if a.owesCommit() && now.Sub(a.commitSentAt) >= commitTimeout {
			s.fail(fmt.Errorf("committing partition %d: %w", a.partition, topicapi.ErrNoResponse))
		}
		if !a.settled() {
			wait = checkInterval
		}
	}

	for _, a := range stopped {
		s.drop(a)
		in.notify()
	}
	s.startHold(ctx, orphans)
	if len(commits) > 0 {
		requests = append(requests, commitRequest(commits))
	}
	if credit := s.regulate(ctx, now); credit > 0 {
		requests = append(requests, topicapi.CreditRequest(credit))
	}
	if s.mayTrickle(now, 0) {
		wait = trickleInterval
	}
	return requests, wait
}

// worksOnAncestor reports whether the session has yet to see an ancestor end, or a handler still has one that was lost. The
// mutex is held.
func (s *session) worksOnAncestor(a *assignment) bool {
	return slices.ContainsFunc(a.ancestors, func(partition int64) bool { return s.inbox.busy[partition] }) ||
		s.inbox.has(func(other *assignment) bool {
			return !other.complete() && slices.Contains(a.ancestors, other.partition)
		})
}

// orphaned reports whether a partition needs a new assignment, which a hold brings about. From YDB 25.1, its commits wait
// until the session has seen its parent end, and they keep waiting if the parent leaves first (NotifyChildren in
// read_session_actor.cpp). If the hold fails, commitTimeout ends that wait. The mutex is held.
func (s *session) orphaned(a *assignment) bool {
	if len(a.ancestors) == 0 || a.holdFailed {
		return false
	}
	lastID, left := s.leftAt[a.ancestors[0]]
	return left && lastID >= a.id
}
