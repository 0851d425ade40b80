package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Coordination_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"google.golang.org/grpc"

	"sqsgate/cluster"
	"sqsgate/cluster/members"
	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

const (
	node    = "/local/state/members"
	timeout = 2500 * time.Millisecond // the default
)

// site is a topic server and its gateways in virtual time.
type site struct {
	t       *testing.T
	control *topicd.Control
	conn    *ydb.Conn
	running []*gateway
	over    chan struct{} // closed at the end of the test
	// ports maps a peer address to the *gateway that listens there.
	ports sync.Map
	// blocked holds the pairs [2]string{from, to} of names that cannot connect.
	blocked sync.Map
}

type gateway struct {
	*cluster.Cluster
	opts    cluster.Options
	link    *link
	metrics *prometheus.Registry
	hung    atomic.Bool // its peer port does not respond
}

func onSite(t *testing.T, test func(t *testing.T, s *site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		s := &site{t: t, control: server.Control, conn: server.Conn, over: make(chan struct{})}
		defer func() {
			for _, g := range s.running {
				g.Close()
			}
			close(s.over)
		}()
		test(t, s)
	})
}

func (s *site) options(name string) cluster.Options {
	return cluster.Options{
		Coordination: s.conn.Coordination(), Scheme: s.conn.Scheme(), Database: "/local", StateRoot: "state",
		ID: cluster.NewID(), Name: name, Peer: name + ":1", Protocols: members.Protocols{Min: 1, Max: 1},
		Logger: slog.New(slog.NewTextHandler(s.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})).With(slog.String("gateway", name)),
		Probe:  func(ctx context.Context, m members.Member) error { return s.probe(ctx, name, m) },
	}
}

func (s *site) probe(ctx context.Context, from string, m members.Member) error {
	listener, _ := s.ports.Load(m.Peer)
	g, listens := listener.(*gateway)
	_, blocked := s.blocked.Load([2]string{from, m.Name})
	switch {
	case !listens || blocked:
		return errors.New("connection refused")
	case g.hung.Load():
		<-ctx.Done()
		return ctx.Err()
	case g.opts.ID != m.ID:
		return errors.New("another process listens")
	}
	return nil
}

// launch starts a gateway that listens at its address, unless the address is taken.
func (s *site) launch(name string, changes ...func(*cluster.Options)) *gateway {
	s.t.Helper()
	g := &gateway{opts: s.options(name), metrics: prometheus.NewRegistry(), link: &link{CoordinationServiceClient: s.conn.Coordination(), over: s.over}}
	g.link.roundTrip.Store(int64(10 * time.Millisecond))
	g.opts.Coordination, g.opts.Registerer = g.link, g.metrics
	for _, change := range changes {
		change(&g.opts)
	}
	s.ports.LoadOrStore(g.opts.Peer, g)
	var err error
	g.Cluster, err = cluster.Start(g.opts)
	testcheck.Must(s.t, err)
	s.running = append(s.running, g)
	return g
}

// start launches a gateway and waits until it is a member.
func (s *site) start(name string, changes ...func(*cluster.Options)) *gateway {
	s.t.Helper()
	g := s.launch(name, changes...)
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
	defer cancel()
	testcheck.Must(s.t, g.Await(ctx))
	testcheck.Sleep(200 * time.Millisecond)
	return g
}

func (s *site) kill(g *gateway) {
	s.ports.CompareAndDelete(g.opts.Peer, g)
	g.Close()
}

func standalone(o *cluster.Options) { o.Standalone, o.Peer, o.Probe = true, "", nil }

func (g *gateway) names() (list []string) {
	all, _ := g.Members()
	for _, m := range all {
		list = append(list, m.Name)
	}
	return list
}

func (g *gateway) sees(names ...string) bool { return slices.Equal(g.names(), names) }

// mandates counts the queues, of 100, that the gateway may take over.
func (g *gateway) mandates() (n int) {
	for i := range 100 {
		if g.Mandate(fmt.Sprint("q", i)) {
			n++
		}
	}
	return n
}

func (g *gateway) counter(t *testing.T, name string) float64 {
	t.Helper()
	families, err := g.metrics.Gather()
	testcheck.Must(t, err)
	for _, f := range families {
		if f.GetName() == name {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	t.Fatalf("no metric %s", name)
	return 0
}

// wantServing checks that the gateways are ready, see exactly each other, and share all queues.
func wantServing(t *testing.T, all ...*gateway) {
	t.Helper()
	var names []string
	for _, g := range all {
		names = append(names, g.opts.Name)
	}
	mandates := 0
	for _, g := range all {
		if err := g.Ready(); err != nil || !g.sees(names...) {
			t.Errorf("%s sees %v, want %v; ready: %v", g.opts.Name, g.names(), names, err)
		}
		mandates += g.mandates()
	}
	if mandates != 100 {
		t.Errorf("%d mandates for 100 queues", mandates)
	}
}

func wantExcluded(t *testing.T, g *gateway, reason string) {
	t.Helper()
	if err := g.Ready(); err == nil || !strings.Contains(err.Error(), reason) || g.mandates() > 0 {
		t.Errorf("%s has %d mandates and is ready: %v; want none and %q", g.opts.Name, g.mandates(), err, reason)
	}
}

// link is a gateway's network path to the coordination service. It delays the messages of a session
// in both directions, without blocking the sender.
type link struct {
	Ydb_Coordination_V1.CoordinationServiceClient
	over      <-chan struct{}
	roundTrip atomic.Int64
	heldUntil atomic.Int64 // Unix nanoseconds
	acquires  atomic.Int64 // each is a durable write
}

func (l *link) hold(d time.Duration) { l.heldUntil.Store(time.Now().Add(d).UnixNano()) }

// carry runs the functions that it is given in order, each when it has crossed the link.
func (l *link) carry(ctx context.Context) func(arrive func()) {
	queue := make(chan func(), 1000)
	go func() {
		for {
			select {
			case f := <-queue:
				f()
			case <-ctx.Done():
				return
			}
		}
	}()
	return func(arrive func()) {
		due := time.Now().Add(time.Duration(l.roundTrip.Load()) / 2)
		queue <- func() {
			if retry.Wait(ctx, time.Until(due), nil) && retry.Wait(ctx, time.Until(time.Unix(0, l.heldUntil.Load())), nil) {
				arrive()
			}
		}
	}
}

func (l *link) Session(ctx context.Context, _ ...grpc.CallOption) (Ydb_Coordination_V1.CoordinationService_SessionClient, error) {
	remote, end := context.WithCancel(context.WithoutCancel(ctx))
	stream, err := l.CoordinationServiceClient.Session(remote)
	if err != nil {
		end()
		return nil, err
	}
	go func() {
		select {
		case <-l.over:
			end()
		case <-remote.Done():
		}
	}()
	s := &linkedStream{stream, l, ctx.Done(), l.carry(remote), make(chan received, 1000)}
	context.AfterFunc(ctx, func() { // the server learns of the end over the link, too
		if time.Now().UnixNano() < l.heldUntil.Load() {
			s.toServer(end)
		} else {
			end()
		}
	})
	toClient := l.carry(ctx)
	go func() {
		for {
			response, err := stream.Recv()
			toClient(func() { s.received <- received{response, err} })
			if err != nil {
				end()
				return
			}
		}
	}()
	return s, nil
}

type received struct {
	response *Ydb_Coordination.SessionResponse
	err      error
}

type linkedStream struct {
	Ydb_Coordination_V1.CoordinationService_SessionClient
	link     *link
	done     <-chan struct{}
	toServer func(func())
	received chan received
}

func (s *linkedStream) Send(request *Ydb_Coordination.SessionRequest) error {
	if request.GetAcquireSemaphore() != nil {
		s.link.acquires.Add(1)
	}
	s.toServer(func() { _ = s.CoordinationService_SessionClient.Send(request) }) // Recv reports errors
	return nil
}

func (s *linkedStream) Recv() (*Ydb_Coordination.SessionResponse, error) {
	select {
	case r := <-s.received:
		return r.response, r.err
	case <-s.done:
		return nil, context.Canceled
	}
}
