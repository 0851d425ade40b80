//go:build e2e

package e2e

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"path"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

const (
	faultQueueRoot = "queues"
	faultStateRoot = "state"
)

// faultyServer is a topic server in the test's process, with the faults of TestClusterFaults.
type faultyServer struct {
	net.Listener
	t       *testing.T
	control *topicd.Control
	chance  *rand.Rand // used only by the test's goroutine

	mu     sync.Mutex
	conns  []net.Conn
	topics map[string]bool // that sessions were opened on
}

func startFaultyServer(t *testing.T, seed uint64) *faultyServer {
	t.Helper()
	server := testserver.Start(t, topicd.Options{DataDir: t.TempDir()})
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	testcheck.Must(t, err)
	s := &faultyServer{Listener: lis, t: t, control: server.Control, chance: rand.New(rand.NewPCG(seed, 1)), topics: map[string]bool{}}
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Stream != 0 && p.Path != "" {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.topics[p.Path] = true
		}
		return topicd.Fault{}
	})
	server.ListenOn(s)
	return s
}

func (s *faultyServer) dsn() string { return "grpc://" + s.Addr().String() + "/local" }

// Accept remembers the connection so that it can be cut.
func (s *faultyServer) Accept() (net.Conn, error) {
	conn, err := s.Listener.Accept()
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.conns = append(s.conns, conn)
	}
	return conn, err
}

// clusterFault injects a fault and returns its description when it has ended. A one-off fault, such as
// a session that stays silent for ever, returns at once.
type clusterFault func() string

// faultKinds returns the variants of stalling, throttling and cutting. The first variant of each kind
// affects every queue, and is the one that a short run uses.
func (s *faultyServer) faultKinds() [][]clusterFault {
	return [][]clusterFault{
		{s.silenceAll, s.silenceSome, s.stallOneInit, s.stallInits, s.stallCalls, s.holdAcks},
		{s.throttleQueues, s.throttleSome, s.rejectSessions},
		{s.cutSessions, s.cutConnections, s.breakStreams},
	}
}

func (s *faultyServer) silenceAll() string {
	n := s.control.Silence("StreamWrite", "") + s.control.Silence("StreamRead", "")
	if n == 0 {
		s.t.Error("no session was open")
	}
	return fmt.Sprintf("all %d sessions went silent", n)
}

func (s *faultyServer) silenceSome() string {
	method, scope := s.anyStream(), s.anyScope()
	return fmt.Sprintf("%d %s sessions in %s went silent", s.control.Silence(method, scope), method, scope)
}

func (s *faultyServer) stallOneInit() string {
	method, scope := s.anyStream(), s.anyScope()
	release := s.control.Stall(method, scope, 1)
	time.AfterFunc(3*time.Second, release) // if no session was opened, it must not add to a later fault
	s.killSessions()
	return fmt.Sprintf("sessions were cut and one %s init in %s got no response", method, scope)
}

func (s *faultyServer) stallInits() string {
	method, scope := s.anyStream(), s.anyScope()
	defer s.control.Stall(method, scope, -1)()
	s.killSessions()
	return fmt.Sprintf("sessions were cut and %s inits in %s got no response for %v", method, scope, s.last(2, 5))
}

func (s *faultyServer) stallCalls() string {
	defer s.control.Intercept(func(p topicd.Passing) topicd.Fault { return topicd.Fault{Drop: p.Stream == 0} })()
	s.killSessions()
	return fmt.Sprintf("sessions were cut and unary calls got no response for %v", s.last(2, 5))
}

func (s *faultyServer) holdAcks() string {
	for _, topic := range s.knownTopics() {
		defer s.control.HoldAcks(topic)()
	}
	return fmt.Sprintf("writes were stored but not acknowledged for %v", s.last(3, 12))
}

func (s *faultyServer) throttleQueues() string {
	defer s.control.ThrottleWrites(faultQueueRoot, 200*time.Millisecond)()
	return fmt.Sprintf("writes to the queues got OVERLOADED for %v", s.last(4, 4))
}

func (s *faultyServer) throttleSome() string {
	scope, hold := s.anyScope(), time.Duration(s.chance.IntN(3000))*time.Millisecond
	defer s.control.ThrottleWrites(scope, hold)()
	return fmt.Sprintf("writes in %s were held for %v and got OVERLOADED for %v", scope, hold, s.last(3, 12))
}

func (s *faultyServer) rejectSessions() string {
	method := s.anyStream()
	s.control.LimitThroughput(method, 4)
	s.killSessions()
	return fmt.Sprintf("sessions were cut and four %s inits got OVERLOADED", method)
}

func (s *faultyServer) cutSessions() string {
	n := 0
	for range 4 {
		s.pause(time.Duration(s.chance.IntN(1000)) * time.Millisecond)
		n += s.killSessions()
	}
	if n == 0 {
		s.t.Error("no session was open")
	}
	return fmt.Sprintf("%d sessions were cut in four waves", n)
}

func (s *faultyServer) cutConnections() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, conn := range s.conns {
		_ = conn.Close() // it may be closed already
	}
	s.conns = nil
	return "all connections were cut"
}

// breakStreams also loses acknowledgements of writes that were stored.
func (s *faultyServer) breakStreams() string {
	defer s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		if p.Stream != 0 && rand.IntN(20) == 0 {
			return topicd.Fault{Err: status.Error(codes.Unavailable, "injected fault")}
		}
		return topicd.Fault{}
	})()
	return fmt.Sprintf("one message in twenty broke its stream for %v", s.last(2, 5))
}

func (s *faultyServer) killSessions() (n int) {
	for _, topic := range s.knownTopics() {
		n += s.control.KillSessions(topic)
	}
	return n
}

func (s *faultyServer) knownTopics() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.topics))
}

func (s *faultyServer) anyStream() string {
	return []string{"StreamWrite", "StreamRead"}[s.chance.IntN(2)]
}

// anyScope is the database, the queues' topics or the gateway's own topics.
func (s *faultyServer) anyScope() string {
	return path.Join("/local", []string{"", faultQueueRoot, faultStateRoot}[s.chance.IntN(3)])
}

// last lets a fault last for a random number of seconds in the range, and returns that time.
func (s *faultyServer) last(minSeconds, maxSeconds int) time.Duration {
	d := time.Duration(minSeconds+s.chance.IntN(maxSeconds-minSeconds+1)) * time.Second
	s.pause(d)
	return d
}

func (s *faultyServer) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.t.Context().Done():
	}
}
