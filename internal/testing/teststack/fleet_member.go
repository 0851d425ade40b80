package teststack

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sqsgate/cluster"
	"sqsgate/cluster/members"
	"sqsgate/cluster/peers"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/broker/homes"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/ydb"
)

// FleetMember is one gateway of a fleet.
type FleetMember struct {
	*Stack
	Name    string
	Cluster *cluster.Cluster

	// YDBLink carries the gateway's calls to the topic server, unless the fleet uses TCP.
	YDBLink *Link
	// WallClock is the gateway's own clock in the simulation, and nil elsewhere.
	WallClock *testfault.Clock
	// ClosePeerPort stops serving the other gateways.
	ClosePeerPort func()
	// Dead keeps the gateway from opening connections over [Fleet.Net].
	Dead atomic.Bool
}

// start starts a gateway, and waits until it is a member.
func (f *Fleet) start(name string, opts Options) *FleetMember {
	t := f.T
	t.Helper()
	m := &FleetMember{Name: name}
	id := cluster.NewID()
	peer := f.peerOptions(m, id[:])

	started := make(chan struct{})
	address := f.servePeers(m, peer, started)
	conns, err := peers.NewConns(peer)
	testcheck.Must(t, err)
	t.Cleanup(conns.Close) // Cleanups run in reverse order, so the connections outlive the stack.

	opts.Join = func(conn *ydb.Conn) *homes.Homes {
		m.Cluster = f.join(conn, id, address, peer, f.prober(m, peer))
		handOff := func(queue string) []byte { return gateway.HandOffRequest(queue, m.Cluster.Version()) }
		h := homes.New(m.Cluster, conns, handOff, peer.Logger, nil)
		t.Cleanup(h.Close)
		return h
	}
	if f.TCP {
		m.Stack = Serve(t, opts)
	} else {
		m.YDBLink = NewLink()
		opts.Link = m.YDBLink
		m.Stack = New(t, opts)
	}
	close(started)
	t.Cleanup(m.ClosePeerPort)

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	testcheck.Must(t, m.Cluster.Await(ctx))
	return m
}

func (f *Fleet) peerOptions(m *FleetMember, instance []byte) peers.Options {
	o := peers.Options{
		Instance: instance, Name: m.Name, Database: "/local", StateRoot: "sqsgate", Min: 1, Max: 1,
		Secrets: [][]byte{[]byte("a secret of gateways")},
		Logger:  Options{}.logger(f.T).With(slog.String("gateway", m.Name)),
	}
	if f.TCP {
		return o
	}

	o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
		if m.Dead.Load() {
			return nil, net.ErrClosed
		}
		return f.Net.dial(ctx, m.Name, to)
	}
	return o
}

// servePeers serves a gateway's peer port. Requests wait until started is closed.
func (f *Fleet) servePeers(m *FleetMember, o peers.Options, started <-chan struct{}) (address string) {
	f.T.Helper()
	server, err := peers.NewServer(o, func(ctx context.Context, from string, request []byte) ([]byte, error) {
		<-started
		if filter := f.OnPeer.Load(); filter != nil {
			if err := (*filter)(m, from, request); err != nil {
				return nil, err
			}
		}
		return m.Server.PeerHandler(ctx, from, request)
	})
	testcheck.Must(f.T, err)

	listener, address := f.listen(m.Name)
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()

	m.ClosePeerPort = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		server.Stop(ctx)
		testcheck.Must(f.T, <-served)
	})
	return address
}

// listen opens a gateway's peer port.
func (f *Fleet) listen(name string) (lis net.Listener, address string) {
	f.T.Helper()
	if f.Net != nil {
		return f.Net.listen(name), name
	}
	lis, err := new(net.ListenConfig).Listen(f.T.Context(), "tcp", "127.0.0.1:0")
	testcheck.Must(f.T, err)
	return lis, lis.Addr().String()
}

type probeFunc = func(context.Context, members.Member) error

// prober returns the function with which a gateway probes each other one every second. Those handshakes would take most of
// a fleet's CPU time, so it does not repeat a successful one while no fault affects the way to that process.
func (f *Fleet) prober(from *FleetMember, o peers.Options) probeFunc {
	var reached sync.Map // the *port of each members.ID
	return func(ctx context.Context, to members.Member) error {
		var target *port
		if f.Net != nil && !from.Dead.Load() {
			target = f.Net.clearPort(from.Name, to.Peer)
		}
		if known, _ := reached.Load(to.ID); target != nil && known == target {
			return ctx.Err()
		}

		err := peers.Probe(ctx, o, to.Peer, to.ID[:])
		if err == nil {
			reached.Store(to.ID, target)
		}
		return err
	}
}

// join starts a gateway's membership, which ends with the test.
func (f *Fleet) join(conn *ydb.Conn, id members.ID, address string, peer peers.Options, probe probeFunc) *cluster.Cluster {
	f.T.Helper()
	c, err := cluster.Start(cluster.Options{
		ID: id, Name: peer.Name, Peer: address, Probe: probe, Logger: peer.Logger,
		Coordination: conn.Coordination(), Scheme: conn.Scheme(),
		Database: peer.Database, StateRoot: peer.StateRoot,
	})
	testcheck.Must(f.T, err)
	f.T.Cleanup(c.Close)
	return c
}

// stackOptions returns the options of the next gateway.
func (f *Fleet) stackOptions() Options {
	opts := Options{SharedServer: f.Server, Log: f.Log, Pool: f.Pool, beforeCall: f.BeforeCall}
	opts.Catalog = func(o *catalog.Options) { o.RecordSettings = true }
	opts.Consumer = func(o *consumer.Options) {
		o.ReadQuota = f.ReadQuota
		o.Clock = f.Clock
	}

	opts.Gateway = func(o *gateway.Options) {
		o.RequestTimeout = 10 * time.Second
		if !f.NoCooldown {
			o.PurgeCooldown = time.Minute
		}
		if f.Gateway != nil {
			f.Gateway(o)
		}
	}
	return opts
}
