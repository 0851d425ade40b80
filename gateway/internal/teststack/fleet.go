package teststack

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/cluster"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/homes"
	"sqsgate/internal/clock"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testfault"
	"sqsgate/internal/testserver"
	"sqsgate/internal/tracing"
	"sqsgate/internal/ydb"
	"sqsgate/members"
	"sqsgate/partition"
	"sqsgate/peers"
	"sqsgate/topicd"
)

// Fleet is several gateways that share one topic server.
type Fleet struct {
	T       testing.TB
	Server  *testserver.Server
	Control *topicd.Control // of server
	Latency time.Duration   // of server
	Profile topicd.Profile  // of server
	All     []*FleetMember
	// Net connects the gateways in virtual time; nil means TCP.
	Net *network
	// Before is called ahead of each call to the topic server, in virtual time.
	Before func()
	Log    *testcheck.Log // the gateways' log; nil means the test's output
	Tracer *tracing.Tracer
	// DeliveryBytes is each gateway's Options.DeliveryBytes.
	DeliveryBytes int64
	// Configure, if set, changes the options of each gateway.
	Configure func(*gateway.Options)
	// ConfigurePool does the same for the options of its pool.
	ConfigurePool func(*partition.Options)
	// ReadQuota is each gateway's consumer.Options.ReadQuota.
	ReadQuota bool
	// Clock, if set, is that of the next gateway.
	Clock *clock.Clock
	// Protocols, if set, is the range of the next gateway.
	Protocols members.Protocols
	// NoCooldown lets purges follow each other at once, as they may by default.
	NoCooldown bool
	// OnPeer, if set, sees each request from one gateway to another.
	OnPeer atomic.Pointer[PeerFilter]
}

// PeerFilter can fail a request before its recipient has seen it. To the sender, it has then had no response.
type PeerFilter func(to *FleetMember, from string, request []byte) error

// FleetMember is one gateway of a fleet.
type FleetMember struct {
	*Stack
	Name    string
	Cluster *cluster.Cluster
	peers   *peers.Server
	Stop    func()           // closes the peer port
	Wall    *testfault.Clock // nil outside the simulation
	Topics  *Gate            // to the topic server, in virtual time
	Dead    atomic.Bool
	// Outdated makes the gateway return an empty response, as an earlier version does to a request for a depth.
	Outdated atomic.Bool
}

func NewFleet(t testing.TB, names ...string) *Fleet {
	t.Helper()
	return NewFleetLogging(t, nil, names...)
}

func NewFleetLogging(t testing.TB, log *testcheck.Log, names ...string) *Fleet {
	t.Helper()
	return (&Fleet{T: t, Log: log}).Open(names)
}

// NewVirtualFleet is a fleet in virtual time.
func NewVirtualFleet(t testing.TB, names ...string) *Fleet {
	t.Helper()
	return (&Fleet{T: t, Net: NewNetwork(), Before: func() {}}).Open(names)
}

// Open starts the topic server and the first gateways.
func (f *Fleet) Open(names []string) *Fleet {
	t := f.T
	t.Helper()
	f.Server = testserver.Start(t, topicd.Options{Latency: f.Latency, Profile: f.Profile})
	f.Control = f.Server.Control
	for _, name := range names {
		f.Add(name)
	}
	f.Agree()
	return f
}

// Add starts a gateway.
func (f *Fleet) Add(name string) {
	f.T.Helper()
	f.All = append(f.All, f.begin(name))
}

// begin starts a gateway that no client knows of yet.
func (f *Fleet) begin(name string) *FleetMember {
	t := f.T
	t.Helper()
	m := &FleetMember{Name: name}
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})).With(slog.String("gateway", name))
	id := cluster.NewID()
	o := peers.Options{Instance: id[:], Database: "/local", StateRoot: "sqsgate", Name: name, Min: 1, Max: 1, Secrets: [][]byte{[]byte("a secret of gateways")}, Logger: log}
	if f.Net != nil {
		o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
			if m.Dead.Load() {
				return nil, net.ErrClosed
			}
			return f.Net.dial(ctx, name, to)
		}
		m.Topics = NewGate()
	}
	assembled := make(chan struct{})
	var err error
	m.peers, err = peers.NewServer(o, func(ctx context.Context, from string, request []byte) ([]byte, error) {
		<-assembled
		if m.Outdated.Load() {
			return nil, nil
		}
		if filter := f.OnPeer.Load(); filter != nil {
			if err := (*filter)(m, from, request); err != nil {
				return nil, err
			}
		}
		return m.Server.PeerHandler(ctx, from, request)
	})
	testcheck.Must(t, err)
	lis, address := f.listen(name)
	served := make(chan error, 1)
	go func() { served <- m.peers.Serve(lis) }()
	m.Stop = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		m.peers.Stop(ctx)
		testcheck.Must(t, <-served)
	})
	conns, err := peers.NewConns(o)
	testcheck.Must(t, err)
	// Cleanups run in reverse order of registration.
	t.Cleanup(conns.Close)
	latest := members.Protocols{Min: gateway.PeerProtocolMax, Max: gateway.PeerProtocolMax}
	p := Parts{On: f.Server, Log: f.Log, Pool: f.ConfigurePool, Join: func(conn *ydb.Conn) *homes.Homes {
		m.Cluster, err = cluster.Start(cluster.Options{
			ID: id, Probe: cluster.ProbeFunc(func(ctx context.Context, m members.Member) error { return peers.Probe(ctx, o, m.Peer, m.ID[:]) }),
			Coordination: conn.Coordination(), Topics: conn.Topics(), Scheme: conn.Scheme(), Database: "/local", StateRoot: "sqsgate",
			Name: name, Peer: address, Protocols: cmp.Or(f.Protocols, latest), RaiseProtocol: true, Logger: log,
		})
		testcheck.Must(t, err)
		h := homes.New(m.Cluster, conns, func(queue string) []byte { return gateway.HandOffRequest(queue, m.Cluster.Next()) }, log, nil)
		t.Cleanup(func() {
			h.Close()
			m.Cluster.Close()
		})
		return h
	}, Gateway: func(o *gateway.Options) {
		o.RequestTimeout = 10 * time.Second
		o.PurgeCooldown = time.Minute
		o.Tracer = f.Tracer
		if f.NoCooldown {
			o.PurgeCooldown = 0
		}
		o.DeliveryBytes = f.DeliveryBytes
		if f.Configure != nil {
			f.Configure(o)
		}
	}}
	p.Catalog = func(o *catalog.Options) { o.RecordSettings = true }
	p.Consumer = func(o *consumer.Options) {
		o.ReadQuota = f.ReadQuota
		o.Clock = f.Clock
	}
	if f.Net == nil {
		m.Stack = p.Serve(t)
	} else {
		p.Between = func(r grpc.ServiceRegistrar) grpc.ServiceRegistrar { return BehindGate{r, m.Topics, f.Before} }
		m.Stack = p.Assemble(t)
		m.URL, m.Client = "http://127.0.0.1:9324", &http.Client{Transport: Direct{m.Handler}}
	}
	close(assembled)
	t.Cleanup(m.Stop)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	testcheck.Must(t, m.Cluster.Await(ctx))
	return m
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

// Agree waits until all gateways know of each other.
func (f *Fleet) Agree() {
	f.T.Helper()
	testcheck.Eventually(f.T, 10*time.Second, "the gateways agree", func() bool {
		for _, m := range f.All {
			list, _ := m.Cluster.Members()
			if len(list) != len(f.All) {
				return false
			}
		}
		return true
	})
}

// Home returns the owner of a queue, and the other gateways.
func (f *Fleet) Home(name string) (home *FleetMember, others []*FleetMember) {
	f.T.Helper()
	at, _, _ := f.All[0].Cluster.Home("/local/" + name + "@ydb-sqs-consumer")
	for _, m := range f.All {
		if m.Name == at.Name {
			home = m
		} else {
			others = append(others, m)
		}
	}
	if home == nil {
		f.T.Fatalf("%s has no home", name)
	}
	return home, others
}

// Lose takes a gateway out of the fleet as kill -9 does.
func (f *Fleet) Lose(m *FleetMember) {
	f.T.Helper()
	m.Cluster.Close()
	m.Stop()
	testcheck.Must(f.T, m.Conn.Close(context.Background()))
	for i, other := range f.All {
		if other == m {
			f.All = append(f.All[:i:i], f.All[i+1:]...)
			return
		}
	}
}

func (m *FleetMember) Count(queueURL, attribute string) int {
	m.T.Helper()
	got := m.Call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{attribute}})
	n, err := strconv.Atoi(Text(Member(got, "Attributes")[attribute]))
	testcheck.Must(m.T, err)
	return n
}

// NewDistantFleet starts a new deployment with one gateway that supports the levels up to the given one. It returns
// as soon as the gateway is a member, which is several round trips before a level can be recorded.
func NewDistantFleet(t *testing.T, highest format.Level) *Fleet {
	t.Helper()
	f := &Fleet{T: t, Net: NewNetwork(), Before: func() {}, Latency: 150 * time.Millisecond}
	f.Protocols = members.Protocols{Min: uint32(format.Oldest), Max: uint32(highest)}
	return f.Open([]string{"a"})
}

// ClientSNS returns an SNS request that an http.Client can send.
func (m *FleetMember) ClientSNS(action string, params ...string) *http.Request {
	r := m.SNSRequest(action, params...)
	r.RequestURI = ""
	return r
}

// FreezeCatalog withholds the catalog's records from the gateway until thaw is called, also in new
// sessions. All its other calls pass. hit is called for each response that is withheld.
func (m *FleetMember) FreezeCatalog(hit func()) (thaw func()) {
	thawed := make(chan struct{})
	remove := m.Topics.Intercept(func(ctx context.Context, path string, msg any) error {
		if read, ok := msg.(*Ydb_Topic.StreamReadMessage_FromServer); !ok || path != SimCatalog || read.GetReadResponse() == nil {
			return nil
		}
		hit()
		select {
		case <-thawed:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	return sync.OnceFunc(func() { remove(); close(thawed) })
}

// TopicOwner returns the gateway that delivers the subscription of a queue, and another one.
func (f *Fleet) TopicOwner(topic, queue string) (owner, other *FleetMember) {
	if f.All[0].SubscriptionStatus(topic, queue).Home == f.All[0].Name {
		return f.All[0], f.All[1]
	}
	return f.All[1], f.All[0]
}

// ControlledFleet is two gateways in virtual time whose server can inject faults.
func ControlledFleet(t *testing.T) *Fleet {
	t.Helper()
	return (&Fleet{T: t, Net: NewNetwork(), Before: func() {}, Log: new(testcheck.Log)}).Open([]string{"a", "b"})
}

// BlindToTheCatalog keeps a gateway from reading the catalog.
func (m *FleetMember) BlindToTheCatalog() (mend func()) {
	return m.Topics.Intercept(func(_ context.Context, path string, _ any) error {
		if path == "/local/sqsgate/catalog" {
			return ErrGateCut
		}
		return nil
	})
}
