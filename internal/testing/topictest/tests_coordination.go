package topictest

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
)

// shortTimeout is the timeout of sessions that a test lets expire. A pong must arrive within a third of it.
const shortTimeout = 1500 * time.Millisecond

// wantOwners checks the data of the owners in the order of their order ids, and sets a watch if asked to.
func (c *session) wantOwners(watch bool, want ...string) {
	c.s.Helper()
	r := c.describe(watch)
	var got []string
	for _, o := range slices.SortedFunc(slices.Values(r.GetSemaphoreDescription().GetOwners()), func(a, b *Ydb_Coordination.SemaphoreSession) int {
		return cmp.Compare(a.GetOrderId(), b.GetOrderId())
	}) {
		got = append(got, string(o.GetData()))
	}
	if r.GetStatus() != Ydb.StatusIds_SUCCESS || r.GetWatchAdded() != watch || !slices.Equal(got, want) {
		c.s.Fatalf("got %v, want the owners %q", r, want)
	}
}

func (c *session) wantStatus(want Ydb.StatusIds_StatusCode) *session {
	c.s.Helper()
	if c.status != want {
		c.s.Fatalf("the start of the session has the status %v, want %v", c.status, want)
	}
	return c
}

// coordinationTests check the behaviours that gateway membership relies on. Sources: ydb/core/kesus,
// ydb/services/kesus.
func coordinationTests() []behaviour {
	return []behaviour{
		{"creating a node twice succeeds and keeps its configuration", func(s *subject) {
			s.createNode(&Ydb_Coordination.Config{SessionGracePeriodMillis: 20_000})
			s.createNode(&Ydb_Coordination.Config{SessionGracePeriodMillis: 5000})
			var node Ydb_Coordination.DescribeNodeResult
			described, err := s.nodes().DescribeNode(s.ctx, &Ydb_Coordination.DescribeNodeRequest{Path: s.path})
			s.must(described, err, Ydb.StatusIds_SUCCESS, &node)
			var path Ydb_Scheme.DescribePathResult
			found, err := Ydb_Scheme_V1.NewSchemeServiceClient(s.conn).DescribePath(s.ctx, &Ydb_Scheme.DescribePathRequest{Path: s.path})
			s.must(found, err, Ydb.StatusIds_SUCCESS, &path)
			if node.GetConfig().GetSessionGracePeriodMillis() != 20_000 || path.GetSelf().GetType() != Ydb_Scheme.Entry_COORDINATION_NODE {
				s.Errorf("the node is %v, and its entry %v", &node, &path)
			}
		}},
		{"a missing node is NOT_FOUND for sessions and SCHEME_ERROR to describe", func(s *subject) {
			s.connect(nil).wantStatus(Ydb.StatusIds_NOT_FOUND)
			res, err := s.nodes().DescribeNode(s.ctx, &Ydb_Coordination.DescribeNodeRequest{Path: s.path})
			s.must(res, err, Ydb.StatusIds_SCHEME_ERROR, nil)
		}},
		{"dropping a node ends its streams", func(s *subject) {
			s.createNode(nil)
			a := s.join("a")
			res, err := s.nodes().DropNode(s.ctx, &Ydb_Coordination.DropNodeRequest{Path: s.path})
			s.must(res, err, Ydb.StatusIds_SUCCESS, nil)
			a.wantFailure(Ydb.StatusIds_UNAVAILABLE)
		}},
		{"an ephemeral semaphore is shared and exists only while it is held", func(s *subject) {
			s.createNode(nil)
			a, b := s.join("a"), s.join("b")
			if b.id <= a.id {
				s.Errorf("session %d follows session %d", b.id, a.id)
			}
			a.wantOwners(false, "a", "b")
			a.release()
			b.release()
			if r := a.describe(true); r.GetStatus() != Ydb.StatusIds_NOT_FOUND || r.GetWatchAdded() {
				s.Errorf("got %v, want NOT_FOUND and no watch", r)
			}
		}},
		{"an exclusive request fails at once or waits for the owners", func(s *subject) {
			s.createNode(nil)
			a, b := s.join("a"), s.connect(nil)
			b.acquire(&acquireRequest{Count: exclusive})
			b.wantAcquired(false)
			b.acquire(&acquireRequest{Count: exclusive, TimeoutMillis: math.MaxUint64})
			if m := b.recv(); m.GetAcquireSemaphorePending() == nil {
				s.Fatalf("got %v, want a pending request", m)
			}
			a.release()
			b.wantAcquired(true)
		}},
		{"an owner that acquires again keeps its order and changes its data", func(s *subject) {
			s.createNode(nil)
			a, b := s.join("a"), s.join("b")
			b.wantOwners(true, "a", "b")
			a.acquire(&acquireRequest{Count: 1, Data: []byte("leaving")})
			a.wantAcquired(true)
			b.wantChange()
			b.wantOwners(false, "leaving", "b")
		}},
		{"requests sent right behind the start are served in order", func(s *subject) {
			s.createNode(nil)
			a := s.connect(nil, acquireMessage(&acquireRequest{Count: 1}), describeMessage(false)).wantStatus(Ydb.StatusIds_SUCCESS)
			a.wantAcquired(true)
			m := a.recv()
			if owners := m.GetDescribeSemaphoreResult().GetSemaphoreDescription().GetOwners(); len(owners) != 1 || owners[0].GetSessionId() != a.id {
				s.Errorf("got %v, want session %d as the owner", m, a.id)
			}
		}},
		{"a watch fires once and outlasts a plain describe", func(s *subject) {
			s.createNode(nil)
			a := s.join("a")
			a.wantOwners(true, "a")
			a.wantOwners(false, "a")
			s.join("b")
			s.join("c")
			a.wantChange()
			a.wantOwners(false, "a", "b", "c")
		}},
		{"stopping a session releases its semaphores at once", func(s *subject) {
			s.createNode(nil)
			a, b := s.join("a"), s.join("b")
			b.wantOwners(true, "a", "b")
			a.send(&sessionRequest{Request: &Ydb_Coordination.SessionRequest_SessionStop_{SessionStop: &Ydb_Coordination.SessionRequest_SessionStop{}}})
			if m := a.recv(); m.GetSessionStopped().GetSessionId() != a.id {
				s.Errorf("got %v, want the stop of session %d", m, a.id)
			}
			b.wantChange()
			b.wantOwners(false, "b")
			a.reattach(2, "key").wantStatus(Ydb.StatusIds_SESSION_EXPIRED)
		}},
		{"a session keeps its semaphores and loses its watches when it attaches again", func(s *subject) {
			s.createNode(nil)
			a := s.join("a")
			a.wantOwners(true, "a")
			a.cut()
			again := a.reattach(2, "key").wantStatus(Ydb.StatusIds_SUCCESS)
			s.join("b")
			again.wantOwners(false, "a", "b")
		}},
		{"an attach needs the key and a current sequence number, and ends the old stream", func(s *subject) {
			s.createNode(nil)
			a := s.join("a")
			second := a.reattach(3, "key").wantStatus(Ydb.StatusIds_SUCCESS)
			a.wantFailure(Ydb.StatusIds_BAD_SESSION)
			a.reattach(2, "key").wantStatus(Ydb.StatusIds_BAD_SESSION)
			second.wantOwners(false, "a")
			a.reattach(4, "other").wantStatus(Ydb.StatusIds_BAD_SESSION)
		}},
		{"the server responds to pings", func(s *subject) {
			s.createNode(nil)
			a := s.connect(nil)
			a.send(&sessionRequest{Request: &Ydb_Coordination.SessionRequest_Ping{Ping: &Ydb_Coordination.SessionRequest_PingPong{Opaque: 7}}})
			if m := a.recv(); m.GetPong().GetOpaque() != 7 {
				s.Errorf("got %v, want the pong", m)
			}
		}},
		{"a missing pong ends the stream, and the session expires after the timeout of its last attach", func(s *subject) {
			s.createNode(nil)
			first, b := s.join("a"), s.join("b")
			a := s.connect(func(r *sessionStart) {
				r.SessionId = first.id
				r.SeqNo = 2
				r.TimeoutMillis = uint64(shortTimeout.Milliseconds())
			})
			b.wantOwners(true, "a", "b")
			muted := time.Now()
			pings := a.pings.Load()
			a.muted.Store(true)
			a.wantFailure(Ydb.StatusIds_TIMEOUT)
			// One ping may have got its pong just before.
			if n := a.pings.Load() - pings; n > 2 {
				s.Errorf("the stream ended after %d more pings", n)
			}
			b.wantChange()
			if took := time.Since(muted); took < shortTimeout {
				s.Errorf("the session expired after %v, before its timeout of %v", took, shortTimeout)
			}
			b.wantOwners(false, "b")
			a.reattach(3, "key").wantStatus(Ydb.StatusIds_SESSION_EXPIRED)
		}},
		{"pings come at a third of the timeout", func(s *subject) {
			s.createNode(nil)
			const period = 100 * time.Millisecond
			began := time.Now()
			a := s.connect(func(r *sessionStart) { r.TimeoutMillis = uint64(3 * period.Milliseconds()) })
			a.muted.Store(true)
			a.wantFailure(Ydb.StatusIds_TIMEOUT)
			// The period would be 5 s if it did not follow the timeout.
			if took := time.Since(began); took < period || took >= 5*time.Second {
				s.Errorf("a stream without pongs ended after %v", took)
			}
		}},
	}
}

// restartTests need a way to restart the tablet of a node, which a cluster's public API does not have.
func restartTests(restarter Restarter) []behaviour {
	return []behaviour{
		{"sessions and owners survive a restart of the tablet", func(s *subject) {
			if restarter == nil {
				s.notTried("the public API cannot restart a tablet")
			}
			s.createNode(nil)
			a := s.join("a")
			s.join("b")
			if err := restarter.RestartCoordinationNode(s.path, 0); err != nil {
				s.Fatal(err)
			}
			a.wantFailure(Ydb.StatusIds_UNAVAILABLE)
			a.reattach(2, "key").wantStatus(Ydb.StatusIds_SUCCESS).wantOwners(false, "a", "b")
		}},
	}
}
