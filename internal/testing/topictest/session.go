package topictest

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Coordination_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
)

type (
	sessionRequest  = Ydb_Coordination.SessionRequest
	sessionResponse = Ydb_Coordination.SessionResponse
	sessionStart    = Ydb_Coordination.SessionRequest_SessionStart
	acquireRequest  = Ydb_Coordination.SessionRequest_AcquireSemaphore
)

const (
	// members is the semaphore of the tests.
	members = "members"
	// exclusive is the count that takes the whole of an ephemeral semaphore.
	exclusive = math.MaxUint64
)

func (s *subject) nodes() Ydb_Coordination_V1.CoordinationServiceClient {
	return Ydb_Coordination_V1.NewCoordinationServiceClient(s.conn)
}

// createNode creates the test's coordination node, and drops it at the end.
func (s *subject) createNode(cfg *Ydb_Coordination.Config) {
	s.Helper()
	res, err := s.nodes().CreateNode(s.ctx, &Ydb_Coordination.CreateNodeRequest{Path: s.path, Config: cfg})
	s.must(res, err, Ydb.StatusIds_SUCCESS, nil)
	s.Cleanup(func() {
		ctx, cancel := s.cleanupContext()
		defer cancel()
		// Some tests drop it themselves.
		_, _ = s.nodes().DropNode(ctx, &Ydb_Coordination.DropNodeRequest{Path: s.path})
	})
}

// session is one stream of a coordination session. It responds to pings until it is muted.
type session struct {
	s      *subject
	id     uint64
	status Ydb.StatusIds_StatusCode // of the start
	cut    context.CancelFunc       // ends the stream without stopping the session
	muted  atomic.Bool
	pings  atomic.Int64
	inbox  chan *sessionResponse // everything but pings

	mu     sync.Mutex // serializes Send
	stream Ydb_Coordination_V1.CoordinationService_SessionClient
}

// connect opens a stream. By default it starts a new session with a timeout that no test reaches.
// The further requests are sent without waiting for the response.
func (s *subject) connect(change func(*sessionStart), further ...*sessionRequest) *session {
	s.Helper()
	ctx, cancel := context.WithCancel(s.ctx)
	stream, err := s.nodes().Session(ctx)
	if err != nil {
		cancel()
		s.Fatal(err)
	}
	c := &session{s: s, cut: cancel, stream: stream, inbox: make(chan *sessionResponse, 64)}
	start := &sessionStart{Path: s.path, TimeoutMillis: uint64(2 * waitLimit / time.Millisecond), ProtectionKey: []byte("key"), SeqNo: 1}
	if change != nil {
		change(start)
	}
	c.send(&sessionRequest{Request: &Ydb_Coordination.SessionRequest_SessionStart_{SessionStart: start}})
	for _, m := range further {
		c.send(m)
	}
	go c.receive()
	s.Cleanup(func() {
		cancel()
		for range c.inbox { // until the receiver has returned
		}
	})
	m := c.recv()
	c.id = m.GetSessionStarted().GetSessionId()
	c.status = m.GetFailure().GetStatus()
	if c.id != 0 {
		c.status = Ydb.StatusIds_SUCCESS
	}
	return c
}

// join starts a session that owns the semaphore with a count of 1.
func (s *subject) join(data string) *session {
	s.Helper()
	c := s.connect(nil)
	if c.status != Ydb.StatusIds_SUCCESS {
		s.Fatalf("a session is rejected with %v", c.status)
	}
	c.acquire(&acquireRequest{Count: 1, Data: []byte(data)})
	c.wantAcquired(true)
	return c
}

// reattach opens another stream for the session.
func (c *session) reattach(seqNo uint64, key string) *session {
	c.s.Helper()
	return c.s.connect(func(r *sessionStart) {
		r.SessionId = c.id
		r.SeqNo = seqNo
		r.ProtectionKey = []byte(key)
	})
}

func (c *session) receive() {
	defer close(c.inbox)
	for {
		m, err := c.stream.Recv()
		if m.GetPing() != nil {
			c.pings.Add(1)
		}
		switch {
		case err != nil:
			return
		case m.GetPing() == nil:
			c.inbox <- m
		case !c.muted.Load():
			c.send(&sessionRequest{Request: &Ydb_Coordination.SessionRequest_Pong{
				Pong: &Ydb_Coordination.SessionRequest_PingPong{Opaque: m.GetPing().GetOpaque()},
			}})
		}
	}
}

func (c *session) send(m *sessionRequest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.stream.Send(m) // recv reports a broken stream
}

func (c *session) recv() *sessionResponse {
	c.s.Helper()
	m, ok := <-c.inbox
	if !ok {
		c.s.Fatal("the stream has ended")
	}
	return m
}

// acquireMessage requests the ephemeral semaphore.
func acquireMessage(req *acquireRequest) *sessionRequest {
	req.Name = members
	req.Ephemeral = true
	return &sessionRequest{Request: &Ydb_Coordination.SessionRequest_AcquireSemaphore_{AcquireSemaphore: req}}
}

func describeMessage(watch bool) *sessionRequest {
	return &sessionRequest{Request: &Ydb_Coordination.SessionRequest_DescribeSemaphore_{
		DescribeSemaphore: &Ydb_Coordination.SessionRequest_DescribeSemaphore{Name: members, IncludeOwners: true, WatchOwners: watch},
	}}
}

func (c *session) acquire(req *acquireRequest) { c.send(acquireMessage(req)) }

func (c *session) wantAcquired(want bool) {
	c.s.Helper()
	m := c.recv()
	if r := m.GetAcquireSemaphoreResult(); r.GetStatus() != Ydb.StatusIds_SUCCESS || r.GetAcquired() != want {
		c.s.Fatalf("got %v, want a result with acquired = %t", m, want)
	}
}

func (c *session) release() {
	c.s.Helper()
	c.send(&sessionRequest{Request: &Ydb_Coordination.SessionRequest_ReleaseSemaphore_{
		ReleaseSemaphore: &Ydb_Coordination.SessionRequest_ReleaseSemaphore{Name: members},
	}})
	if m := c.recv(); !m.GetReleaseSemaphoreResult().GetReleased() {
		c.s.Fatalf("got %v, want a release", m)
	}
}

func (c *session) describe(watch bool) *Ydb_Coordination.SessionResponse_DescribeSemaphoreResult {
	c.s.Helper()
	c.send(describeMessage(watch))
	m := c.recv()
	if m.GetDescribeSemaphoreResult() == nil {
		c.s.Fatalf("got %v, want a description", m)
	}
	return m.GetDescribeSemaphoreResult()
}

func (c *session) wantChange() {
	c.s.Helper()
	if m := c.recv(); !m.GetDescribeSemaphoreChanged().GetOwnersChanged() {
		c.s.Fatalf("got %v, want a change of the owners", m)
	}
}

func (c *session) wantFailure(want Ydb.StatusIds_StatusCode) {
	c.s.Helper()
	if m := c.recv(); m.GetFailure().GetStatus() != want {
		c.s.Fatalf("got %v, want a failure with %v", m, want)
	}
}
