package topicd

import (
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/fullstorydev/grpchan/inprocgrpc"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Coordination_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/encoding/prototext"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd/store"
)

const testNode = "/local/dir/node"

// nodeServer is a server with an in-process client of the Coordination service.
type nodeServer struct {
	*Server
	t       *testing.T
	control *Control
	nodes   Ydb_Coordination_V1.CoordinationServiceClient
}

// startNodeServer starts a server that has testNode.
func startNodeServer(t *testing.T, o Options) *nodeServer {
	t.Helper()
	o.Control = NewControl()
	s := newServer(t, o)
	ch := new(inprocgrpc.Channel).WithCloner(sharing{})
	s.Register(ch)
	ns := &nodeServer{Server: s, t: t, control: o.Control, nodes: Ydb_Coordination_V1.NewCoordinationServiceClient(ch)}
	wantStatus(t, Ydb.StatusIds_SUCCESS)(ns.nodes.CreateNode(t.Context(), &Ydb_Coordination.CreateNodeRequest{Path: testNode}))
	return ns
}

func (ns *nodeServer) wantSessions(when string, attached, detached int) {
	ns.t.Helper()
	synctest.Wait()
	sessions, err := ns.control.CoordinationSessions(testNode)
	count := make(map[bool]int)
	for _, s := range sessions {
		count[s.GetAttached()]++
	}
	if err != nil || count[true] != attached || count[false] != detached {
		ns.t.Fatalf("%s: sessions %v, %v; want %d attached and %d detached", when, sessions, err, attached, detached)
	}
}

// nodeClient is a stream that responds to pings.
type nodeClient struct {
	t     *testing.T
	inbox chan *sessionResponse
	err   error // set before inbox is closed

	sending chan struct{} // a lock that does not stop virtual time
	stream  grpc.ClientStream
}

func connectNode(ctx context.Context, t *testing.T, nodes Ydb_Coordination_V1.CoordinationServiceClient, first string) *nodeClient {
	t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	stream, err := nodes.Session(ctx)
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	c := &nodeClient{t: t, stream: stream, inbox: make(chan *sessionResponse), sending: make(chan struct{}, 1)}
	c.send(first)
	var wg sync.WaitGroup
	wg.Go(func() { c.receive(ctx) })
	t.Cleanup(func() { cancel(); wg.Wait(); runtime.KeepAlive(stream) })
	return c
}

func (c *nodeClient) receive(ctx context.Context) {
	defer close(c.inbox)
	for {
		m := new(sessionResponse)
		if c.err = c.stream.RecvMsg(m); c.err != nil {
			return
		}
		if ping := m.GetPing(); ping != nil {
			c.sendMessage(&sessionRequest{Request: &Ydb_Coordination.SessionRequest_Pong{Pong: &Ydb_Coordination.SessionRequest_PingPong{Opaque: ping.GetOpaque()}}})
			continue
		}
		select {
		case c.inbox <- m:
		case <-ctx.Done():
		}
	}
}

// session opens a stream to testNode with a timeout of 3 s and further fields of SessionStart.
func (ns *nodeServer) session(fields string) *nodeClient {
	ns.t.Helper()
	return connectNode(ns.t.Context(), ns.t, ns.nodes, "session_start{path:'"+testNode+"' timeout_millis:3000 "+fields+"}")
}

// member starts a session that holds the semaphore "m".
func (ns *nodeServer) member(fields string) *nodeClient {
	ns.t.Helper()
	c := ns.session(fields).started()
	if m := c.call("acquire_semaphore{name:'m' count:1 ephemeral:true data:'address'}"); !m.GetAcquireSemaphoreResult().GetAcquired() {
		ns.t.Fatalf("got %v, want the semaphore", m)
	}
	return c
}

// send sends a request in protobuf's text format.
func (c *nodeClient) send(text string) {
	c.t.Helper()
	m := new(sessionRequest)
	if err := prototext.Unmarshal([]byte(text), m); err != nil {
		c.t.Error(err)
	}
	c.sendMessage(m)
}

func (c *nodeClient) sendMessage(m *sessionRequest) {
	c.sending <- struct{}{}
	_ = c.stream.SendMsg(m) // the receiver sees a broken stream
	<-c.sending
}

func (c *nodeClient) call(text string) *sessionResponse {
	c.t.Helper()
	c.send(text)
	return <-c.inbox
}

func (c *nodeClient) started() *nodeClient {
	c.t.Helper()
	if m := <-c.inbox; m.GetSessionStarted() == nil {
		c.t.Fatalf("got %v, want a session", m)
	}
	return c
}

func (c *nodeClient) wantEnd(want Ydb.StatusIds_StatusCode) {
	c.t.Helper()
	if m := <-c.inbox; m.GetFailure().GetStatus() != want {
		c.t.Fatalf("got %v, want a failure with %v", m, want)
	}
	if m, open := <-c.inbox; open || !errors.Is(c.err, io.EOF) {
		c.t.Fatalf("after the failure: %v, %v", m, c.err)
	}
}

// Acknowledged state survives a power failure, and sessions get the node's grace period after any
// outage.
func TestSessionsSurviveCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewCrashableMem()
		ns := startNodeServer(t, Options{FS: fs})
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ns.nodes.AlterNode(t.Context(), &Ydb_Coordination.AlterNodeRequest{
			Path: testNode, Config: &Ydb_Coordination.Config{SessionGracePeriodMillis: 5000},
		}))
		ns.member("protection_key:'k'")
		ns.member("")
		crashed := fs.CrashClone(vfs.CrashCloneCfg{})
		testcheck.Sleep(time.Minute)

		ns = startNodeServer(t, Options{FS: crashed})
		testcheck.Sleep(8*time.Second - time.Millisecond)
		ns.session("session_id:1").wantEnd(Ydb.StatusIds_BAD_SESSION)
		c := ns.session("session_id:1 protection_key:'k'").started()
		m := c.call("describe_semaphore{name:'m' include_owners:true watch_owners:true}")
		if owners := m.GetDescribeSemaphoreResult().GetSemaphoreDescription().GetOwners(); len(owners) != 2 || string(owners[0].GetData()) != "address" {
			t.Fatalf("got %v, want both owners", m)
		}
		began := time.Now()
		if m := <-c.inbox; !m.GetDescribeSemaphoreChanged().GetOwnersChanged() || time.Since(began) != time.Millisecond {
			t.Errorf("got %v after %v, want the expiry of the other session after 1ms", m, time.Since(began))
		}
	})
}

// A shutdown that takes longer than the session timeout expires no session.
func TestSessionsSurviveSlowShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		ns := startNodeServer(t, Options{FS: fs})
		c := ns.member("")
		ns.control.Delay("DescribeNode", 1, 4*time.Second)
		// A call over a connection delays the first phase of Close.
		lis := bufconn.Listen(1 << 16)
		go func() { _ = ns.Serve(lis) }() // Close ends it
		conn, err := grpc.NewClient("passthrough:///topicd", grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) }))
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			_, _ = Ydb_Coordination_V1.NewCoordinationServiceClient(conn).DescribeNode(t.Context(), &Ydb_Coordination.DescribeNodeRequest{})
			_ = conn.Close()
		}()
		synctest.Wait()
		if err := ns.Close(); err != nil {
			t.Fatal(err)
		}
		c.wantEnd(Ydb.StatusIds_UNAVAILABLE)
		startNodeServer(t, Options{FS: fs}).wantSessions("after the restart", 0, 1)
	})
}

func TestIdleSessionWritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := &usageFS{FS: vfs.NewMem()}
		fs.avail.Store(1 << 40)
		ns := startNodeServer(t, Options{FS: fs})
		c := ns.member("")
		lastBatch := func() string {
			f, err := fs.Open("topicd/ACKED")
			if err != nil {
				t.Fatal(err)
			}
			data, err := io.ReadAll(f)
			if err := errors.Join(err, f.Close()); err != nil {
				t.Fatal(err)
			}
			return string(data)
		}
		before := lastBatch()
		testcheck.Sleep(time.Minute)
		c.call("ping{}")
		c.call("describe_semaphore{name:'m' watch_owners:true}")

		// Nor does a reconnect, which therefore works on a full disk.
		fs.avail.Store(0)
		ns.session("").wantEnd(Ydb.StatusIds_OVERLOADED)
		c = ns.session("session_id:1").started()
		if lastBatch() != before {
			t.Error("the store was written to")
		}
		c.send("create_semaphore{name:'s' limit:1}")
		c.wantEnd(Ydb.StatusIds_OVERLOADED)
	})
}

func TestRestartCoordinationNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ns := startNodeServer(t, Options{})
		a, b := ns.member(""), ns.member("")
		if err := ns.control.RestartCoordinationNode("dir/node", time.Minute); err != nil {
			t.Fatal(err)
		}
		a.wantEnd(Ydb.StatusIds_UNAVAILABLE)
		b.wantEnd(Ydb.StatusIds_UNAVAILABLE)
		testcheck.Sleep(59 * time.Second)
		ns.session("session_id:1").wantEnd(Ydb.StatusIds_UNAVAILABLE)
		testcheck.Sleep(13 * time.Second)
		a = ns.session("session_id:1").started()
		ns.wantSessions("within the grace period", 1, 1)
		testcheck.Sleep(time.Second)
		ns.wantSessions("after the grace period", 1, 0)

		if err := ns.control.ExpireCoordinationSession(testNode, 1); err != nil {
			t.Fatal(err)
		}
		a.wantEnd(Ydb.StatusIds_SESSION_EXPIRED)
		if ns.control.ExpireCoordinationSession(testNode, 1) == nil {
			t.Error("a session expired twice")
		}
	})
}

// A silent stream misses its next ping, is detached one ping later, and its session expires after the timeout.
func TestSilentSessionExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ns := startNodeServer(t, Options{})
		ns.member("")
		synctest.Wait()
		if n := ns.control.Silence("Session", "dir"); n != 1 {
			t.Fatalf("%d streams were silenced", n)
		}
		testcheck.Sleep(2*time.Second - 1)
		ns.wantSessions("before the second ping", 1, 0)
		testcheck.Sleep(3 * time.Second)
		ns.wantSessions("before the timeout", 0, 1)
		testcheck.Sleep(1)
		ns.wantSessions("after the timeout", 0, 0)
	})
}

func TestSessionFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ns := startNodeServer(t, Options{})
		ns.control.Fail("Session", 1, Ydb.StatusIds_OVERLOADED)
		ns.session("").wantEnd(Ydb.StatusIds_OVERLOADED)

		ns.control.Stall("Session", testNode, 1)
		ns.session("")
		ns.wantSessions("after a stalled start", 0, 0)

		ns.control.Delay("Session", 1, time.Second)
		began := time.Now()
		c := ns.member("")
		if took := time.Since(began); took != time.Second {
			t.Errorf("the delayed start took %v", took)
		}
		ns.control.Intercept(func(p Passing) Fault {
			if m, ok := p.Message.(*sessionRequest); ok && m.GetSessionStop() != nil && p.Path == testNode {
				return Fault{Status: Ydb.StatusIds_UNAVAILABLE}
			}
			return Fault{}
		})
		c.send("session_stop{}")
		c.wantEnd(Ydb.StatusIds_UNAVAILABLE)
		ns.wantSessions("after the lost stop", 0, 1)
	})
}

// A client that sends requests and reads nothing holds a bounded amount of memory, and its session expires.
func TestSessionThatDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ns := startNodeServer(t, Options{})
		c := ns.member("")
		go func() {
			for range 1000 {
				c.send("describe_semaphore{name:'m'}")
			}
		}()
		synctest.Wait()
		queued := &ns.nodePools.other.responses
		if n := queued.Load(); n == 0 || n > nodeRequestWindow*32 {
			t.Errorf("%d bytes are queued, want at most %d responses of 32 bytes", n, nodeRequestWindow)
		}
		testcheck.Sleep(5 * time.Second)
		ns.wantSessions("after the timeout", 0, 0)
		for range c.inbox { // until the stream ends
		}
		synctest.Wait()
		if queued.Load() != 0 {
			t.Errorf("%d bytes stay queued", queued.Load())
		}
	})
}

// While the store's queue is full, requests wait and the session stays attached.
func TestSessionOutlastsBusyStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ns := startNodeServer(t, Options{})
		c, resume := ns.member(""), make(chan struct{})
		submit := func() error {
			return ns.store.Submit(ns.noWait, &funcOp{apply: func(*store.Batch) error { <-resume; return nil }, done: make(chan error, 1)})
		}
		for range 2 { // the committer takes some of the first round
			for submit() == nil {
			}
			synctest.Wait()
		}
		c.send("describe_semaphore{name:'m'}")
		testcheck.Sleep(time.Minute)
		close(resume)
		if m := <-c.inbox; m.GetDescribeSemaphoreResult().GetStatus() != Ydb.StatusIds_SUCCESS {
			t.Errorf("got %v, want the description", m)
		}
	})
}
