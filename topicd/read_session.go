package topicd

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/topicd/store"
)

type (
	readFromClient = Ydb_Topic.StreamReadMessage_FromClient
	readFromServer = Ydb_Topic.StreamReadMessage_FromServer
	readStream     = Ydb_Topic_V1.TopicService_StreamReadServer
)

// readSettings holds a session's settings for one topic.
type readSettings struct {
	path     string // as the client wrote it, because the client identifies its topic by it
	fromMs   int64  // skip messages written earlier; Unix milliseconds
	maxLagMs int64  // skip older messages; 0 = off
}

// readSession is one StreamRead call after its init request. One goroutine,
// the call's handler, runs it; others post events and mark partitions ready.
type readSession struct {
	srv         *Server
	id          string
	consumer    string // "" = reading without a consumer
	name        string // reader_name, free text of the client
	maxInflight int64  // bytes of one partition sent and not committed; 0 = no limit
	splitAware  bool   // the client supports auto-partitioning

	nextPartSession atomic.Int64
	requests        chan *readFromClient

	// Only the handler uses these.
	stream            readStream
	parts             map[int64]*partSession
	direct            []*partSession // all partitions of a session without a consumer
	budget            int64          // remaining credit, bytes
	lastResponseBytes int64          // size of the last response, which counts as in flight
	reserved          int64          // bytes reserved for the next response
	msgs              []*store.Message

	streamState // its wake has a token when there are events or ready partitions
	events      []readEvent
	credit      int64 // bytes that the client has granted since the last takeCredit
	ready       []*partSession
}

// readEvent is a notification to a session from the balancer or the store. The number of queued events is
// bounded by the partitions and the requests in flight.
type readEvent struct {
	kind   eventKind
	ps     *partSession
	offset int64        // of eventCommitted
	err    error        // of eventCommitted
	read   *clusterRead // of eventRead
}

type eventKind int

const (
	eventStart       eventKind = iota // the partition was assigned to the session
	eventRelease                      // release the partition gracefully
	eventStop                         // the partition was revoked
	eventCommitted                    // an offset is durable
	eventEnded                        // the partition was split: nothing will be added to it
	eventRetryCommit                  // an ancestor was read or committed to its end, or released; or the transaction is prepared
	eventRead                         // a read that waited for the quota has run
)

func newReadSession(s *Server, consumer string) *readSession {
	return &readSession{
		srv: s, id: s.sessionID(consumer), consumer: consumer,
		ending: make(chan struct{}), wake: make(chan struct{}, 1), requests: make(chan *readFromClient),
		parts: make(map[int64]*partSession),
	}
}

func (s *readSession) post(ev readEvent) {
	s.mu.Lock()
	s.events = append(s.events, ev)
	s.mu.Unlock()
	s.signal()
}

// markReady queues the partition for reading.
func (s *readSession) markReady(ps *partSession) {
	s.mu.Lock()
	queued := ps.queued
	if !queued {
		ps.queued = true
		s.ready = append(s.ready, ps)
	}
	s.mu.Unlock()
	if !queued {
		s.signal()
	}
}

func (s *readSession) giveCredit(n int64) {
	s.mu.Lock()
	s.credit = saturatingAdd(s.credit, n)
	s.mu.Unlock()
	s.signal()
}

// takeCredit adds the newly granted credit to the budget.
func (s *readSession) takeCredit() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.budget = saturatingAdd(s.budget, s.credit)
	s.credit = 0
}

// saturatingAdd returns a+b, capped at math.MaxInt64. b must not be negative.
func saturatingAdd(a, b int64) int64 {
	if a > math.MaxInt64-b {
		return math.MaxInt64
	}
	return a + b
}

// popReady returns the partition to read next, or nil. Partitions take turns, but YDB prefers the one with the oldest
// write time, so a backlog starves the others. Source: TPartitionInfo in ydb/services/persqueue_v1/actors/read_session_actor.h.
func (s *readSession) popReady() *partSession {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.ready) == 0 {
		return nil
	}
	if s.srv.rules.cluster {
		oldest := slices.MinFunc(s.ready, func(a, b *partSession) int {
			return cmp.Or(cmp.Compare(a.writtenMs, b.writtenMs), cmp.Compare(a.id, b.id))
		})
		i := slices.Index(s.ready, oldest)
		s.ready[0], s.ready[i] = oldest, s.ready[0]
	}
	ps := s.ready[0]
	s.ready[0] = nil
	s.ready = s.ready[1:]
	ps.queued = false
	return ps
}

// receive passes the client's messages to the handler.
func (s *readSession) receive(stream readStream) {
	for {
		m, err := stream.Recv()
		if err != nil {
			// A half-close by the client also ends a read session.
			s.end(nil)
			return
		}
		// Credit bypasses the handler, which may be blocked in a send to a client that reads only after it has
		// sent its credit.
		if n := m.GetReadRequest().GetBytesSize(); n > 0 {
			s.giveCredit(n)
			continue
		}
		select {
		case s.requests <- m:
		case <-s.ending:
			return
		}
	}
}

// run serves the session until it ends.
func (s *readSession) run() error {
	for {
		select {
		case <-s.ending:
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.endErr
		case m := <-s.requests:
			if err := s.handle(m); err != nil {
				return err
			}
		case <-s.wake:
		}
		if err := s.handleEvents(); err != nil {
			return err
		}
		if err := s.pump(); err != nil {
			return err
		}
	}
}

// send sends a message. If the client has disconnected, the session ends without a status.
func (s *readSession) send(m *readFromServer) error {
	m.Status = Ydb.StatusIds_SUCCESS
	if err := s.stream.Send(m); err != nil {
		s.end(nil)
	}
	return nil
}

func (s *readSession) handleEvents() error {
	s.mu.Lock()
	events := s.events
	s.events = nil
	s.mu.Unlock()
	for _, ev := range events {
		if err := s.handleEvent(ev); err != nil {
			return err
		}
	}
	return nil
}

func (s *readSession) handleEvent(ev readEvent) error {
	ps := ev.ps
	switch ev.kind {
	case eventStart:
		if ps.dead.Load() {
			return nil
		}
		s.parts[ps.id] = ps
		ps.announced = true
		ps.awaitsParent = s.holdsBusyParent(ps)
		return s.send(&readFromServer{ServerMessage: &Ydb_Topic.StreamReadMessage_FromServer_StartPartitionSessionRequest{
			StartPartitionSessionRequest: ps.start(),
		}})
	case eventRelease:
		if ps.dead.Load() || ps.stopping {
			return nil
		}
		ps.stopping = true
		return s.sendStop(ps, true)
	case eventStop:
		delete(s.parts, ps.id)
		ps.part.notifyDescendants()
		if !ps.announced {
			return nil
		}
		return s.sendStop(ps, false)
	case eventCommitted:
		return s.onCommitted(ps, ev.offset, ev.err)
	case eventRead:
		return s.finishRead(ev.read)
	case eventEnded:
		return s.finishEnded(ps)
	case eventRetryCommit:
		if s.parts[ps.id] != ps || !ps.started {
			return nil
		}
		return s.commitNext(ps)
	default:
		return nil
	}
}

// finishEnded sends EndPartitionSession once the client has received all messages of a split partition. It needs
// no credit.
func (s *readSession) finishEnded(ps *partSession) error {
	s.noteReadToEnd(ps)
	if ps.finished || !s.splitAware || !ps.active() {
		return nil
	}
	c := ps.part.config()
	if c.Active {
		return nil
	}
	if _, end := ps.part.bounds(); ps.next.Load() < end {
		return nil
	}
	ps.finished = true
	err := s.send(&readFromServer{ServerMessage: &Ydb_Topic.StreamReadMessage_FromServer_EndPartitionSession{
		EndPartitionSession: &Ydb_Topic.StreamReadMessage_EndPartitionSession{
			PartitionSessionId: ps.id, ChildPartitionIds: ids(c.Children),
		},
	}})
	if ps.group != nil {
		ps.group.finished(ps)
	}
	return err
}

func (s *readSession) sendStop(ps *partSession, graceful bool) error {
	return s.sendAfterRead(ps, &readFromServer{ServerMessage: &Ydb_Topic.StreamReadMessage_FromServer_StopPartitionSessionRequest{
		StopPartitionSessionRequest: &Ydb_Topic.StreamReadMessage_StopPartitionSessionRequest{
			PartitionSessionId: ps.id, Graceful: graceful, CommittedOffset: ps.committed,
		},
	}})
}

// cutoff is the write time before which messages are skipped, 0 = none.
func (s *readSession) cutoff(ps *partSession) int64 {
	cut := ps.member.settings.fromMs
	if lag := ps.member.settings.maxLagMs; lag > 0 {
		cut = max(cut, s.srv.now().UnixMilli()-lag)
	}
	if ps.group != nil {
		if c := ps.part.topic.config.Load().consumer(ps.group.consumer); c != nil {
			cut = max(cut, c.ReadFromMs)
		}
	}
	return ps.part.coarseTime(cut)
}
