package gateway_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"sqsgate/cluster"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/homes"
	"sqsgate/internal/clock"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testfault"
	"sqsgate/internal/testserver"
	"sqsgate/internal/testsize"
	"sqsgate/internal/tracing"
	"sqsgate/internal/ydb"
	"sqsgate/members"
	"sqsgate/partition"
	"sqsgate/peers"
	"sqsgate/topicd"
)

// fleet is several gateways that share one topic server.
type fleet struct {
	t       testing.TB
	server  *testserver.Server
	control *topicd.Control // of server
	latency time.Duration   // of server
	profile topicd.Profile  // of server
	all     []*fleetMember
	// net connects the gateways in virtual time; nil means TCP.
	net *network
	// before is called ahead of each call to the topic server, in virtual time.
	before func()
	log    *testcheck.Log // the gateways' log; nil means the test's output
	tracer *tracing.Tracer
	// deliveryBytes is each gateway's Options.DeliveryBytes.
	deliveryBytes int64
	// configure, if set, changes the options of each gateway.
	configure func(*gateway.Options)
	// configurePool does the same for the options of its pool.
	configurePool func(*partition.Options)
	// readQuota is each gateway's consumer.Options.ReadQuota.
	readQuota bool
	// clock, if set, is that of the next gateway.
	clock *clock.Clock
	// protocols, if set, is the range of the next gateway.
	protocols members.Protocols
	// noCooldown lets purges follow each other at once, as they may by default.
	noCooldown bool
	// onPeer, if set, sees each request from one gateway to another.
	onPeer atomic.Pointer[peerFilter]
}

// peerFilter can fail a request before its recipient has seen it. To the sender, it has then had no response.
type peerFilter func(to *fleetMember, from string, request []byte) error

// fleetMember is one gateway of a fleet.
type fleetMember struct {
	*stack
	name    string
	cluster *cluster.Cluster
	peers   *peers.Server
	stop    func()           // closes the peer port
	wall    *testfault.Clock // nil outside the simulation
	topics  *gate            // to the topic server, in virtual time
	dead    atomic.Bool
	// outdated makes the gateway return an empty response, as an earlier version does to a request for a depth.
	outdated atomic.Bool
}

func newFleet(t testing.TB, names ...string) *fleet {
	t.Helper()
	return newFleetLogging(t, nil, names...)
}

func newFleetLogging(t testing.TB, log *testcheck.Log, names ...string) *fleet {
	t.Helper()
	return (&fleet{t: t, log: log}).open(names)
}

// newVirtualFleet is a fleet in virtual time.
func newVirtualFleet(t testing.TB, names ...string) *fleet {
	t.Helper()
	return (&fleet{t: t, net: newNetwork(), before: func() {}}).open(names)
}

// open starts the topic server and the first gateways.
func (f *fleet) open(names []string) *fleet {
	t := f.t
	t.Helper()
	f.server = testserver.Start(t, topicd.Options{Latency: f.latency, Profile: f.profile})
	f.control = f.server.Control
	for _, name := range names {
		f.add(name)
	}
	f.agree()
	return f
}

// add starts a gateway.
func (f *fleet) add(name string) {
	f.t.Helper()
	f.all = append(f.all, f.begin(name))
}

// begin starts a gateway that no client knows of yet.
func (f *fleet) begin(name string) *fleetMember {
	t := f.t
	t.Helper()
	m := &fleetMember{name: name}
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})).With(slog.String("gateway", name))
	id := cluster.NewID()
	o := peers.Options{Instance: id[:], Database: "/local", StateRoot: "sqsgate", Name: name, Min: 1, Max: 1, Secrets: [][]byte{[]byte("a secret of gateways")}, Logger: log}
	if f.net != nil {
		o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
			if m.dead.Load() {
				return nil, net.ErrClosed
			}
			return f.net.dial(ctx, name, to)
		}
		m.topics = newGate()
	}
	assembled := make(chan struct{})
	var err error
	m.peers, err = peers.NewServer(o, func(ctx context.Context, from string, request []byte) ([]byte, error) {
		<-assembled
		if m.outdated.Load() {
			return nil, nil
		}
		if filter := f.onPeer.Load(); filter != nil {
			if err := (*filter)(m, from, request); err != nil {
				return nil, err
			}
		}
		return m.server.PeerHandler(ctx, from, request)
	})
	testcheck.Must(t, err)
	lis, address := f.listen(name)
	served := make(chan error, 1)
	go func() { served <- m.peers.Serve(lis) }()
	m.stop = sync.OnceFunc(func() {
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
	p := parts{on: f.server, log: f.log, pool: f.configurePool, join: func(conn *ydb.Conn) *homes.Homes {
		m.cluster, err = cluster.Start(cluster.Options{
			ID: id, Probe: cluster.ProbeFunc(func(ctx context.Context, m members.Member) error { return peers.Probe(ctx, o, m.Peer, m.ID[:]) }),
			Coordination: conn.Coordination(), Topics: conn.Topics(), Scheme: conn.Scheme(), Database: "/local", StateRoot: "sqsgate",
			Name: name, Peer: address, Protocols: cmp.Or(f.protocols, latest), RaiseProtocol: true, Logger: log,
		})
		testcheck.Must(t, err)
		h := homes.New(m.cluster, conns, func(queue string) []byte { return gateway.HandOffRequest(queue, m.cluster.Next()) }, log, nil)
		t.Cleanup(func() {
			h.Close()
			m.cluster.Close()
		})
		return h
	}, gateway: func(o *gateway.Options) {
		o.RequestTimeout, o.PurgeCooldown, o.Tracer = 10*time.Second, time.Minute, f.tracer
		if f.noCooldown {
			o.PurgeCooldown = 0
		}
		o.DeliveryBytes = f.deliveryBytes
		if f.configure != nil {
			f.configure(o)
		}
	}}
	p.catalog = func(o *catalog.Options) { o.RecordSettings = true }
	p.consumer = func(o *consumer.Options) {
		o.ReadQuota = f.readQuota
		o.Clock = f.clock
	}
	if f.net == nil {
		m.stack = p.serve(t)
	} else {
		p.between = func(r grpc.ServiceRegistrar) grpc.ServiceRegistrar { return behindGate{r, m.topics, f.before} }
		m.stack = p.assemble(t)
		m.url, m.client = "http://127.0.0.1:9324", &http.Client{Transport: direct{m.handler}}
	}
	close(assembled)
	t.Cleanup(m.stop)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	testcheck.Must(t, m.cluster.Await(ctx))
	return m
}

// listen opens a gateway's peer port.
func (f *fleet) listen(name string) (lis net.Listener, address string) {
	f.t.Helper()
	if f.net != nil {
		return f.net.listen(name), name
	}
	lis, err := new(net.ListenConfig).Listen(f.t.Context(), "tcp", "127.0.0.1:0")
	testcheck.Must(f.t, err)
	return lis, lis.Addr().String()
}

// agree waits until all gateways know of each other.
func (f *fleet) agree() {
	f.t.Helper()
	testcheck.Eventually(f.t, 10*time.Second, "the gateways agree", func() bool {
		for _, m := range f.all {
			list, _ := m.cluster.Members()
			if len(list) != len(f.all) {
				return false
			}
		}
		return true
	})
}

// home returns the owner of a queue, and the other gateways.
func (f *fleet) home(name string) (home *fleetMember, others []*fleetMember) {
	f.t.Helper()
	at, _, _ := f.all[0].cluster.Home("/local/" + name + "@ydb-sqs-consumer")
	for _, m := range f.all {
		if m.name == at.Name {
			home = m
		} else {
			others = append(others, m)
		}
	}
	if home == nil {
		f.t.Fatalf("%s has no home", name)
	}
	return home, others
}

// lose takes a gateway out of the fleet as kill -9 does.
func (f *fleet) lose(m *fleetMember) {
	f.t.Helper()
	m.cluster.Close()
	m.stop()
	testcheck.Must(f.t, m.conn.Close(context.Background()))
	for i, other := range f.all {
		if other == m {
			f.all = append(f.all[:i:i], f.all[i+1:]...)
			return
		}
	}
}

func (m *fleetMember) count(queueURL, attribute string) int {
	m.t.Helper()
	got := m.call("GetQueueAttributes", object{"QueueUrl": queueURL, "AttributeNames": []string{attribute}})
	n, err := strconv.Atoi(text(member(got, "Attributes")[attribute]))
	testcheck.Must(m.t, err)
	return n
}

// Every request is served at every gateway.
func TestAnyGatewayServes(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "a", "b", "c")
	for _, fifo := range []bool{false, true} {
		name, attributes := "std", object{}
		if fifo {
			name, attributes = "q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"}
		}
		q := f.all[0].create(name, attributes)
		for i, m := range f.all {
			next, last := f.all[(i+1)%3], f.all[(i+2)%3]
			send := object{"QueueUrl": q, "MessageBody": "from " + m.name}
			if fifo {
				send["MessageGroupId"] = "g"
			}
			first := m.call("SendMessage", send)
			if fifo {
				if again := last.call("SendMessage", send); again["MessageId"] != first["MessageId"] || again["SequenceNumber"] != first["SequenceNumber"] {
					t.Errorf("%s: a message sent twice is %v and %v", name, first, again)
				}
			}
			got := next.messages(q, object{"AttributeNames": []string{"All"}})
			if len(got) != 1 || got[0]["Body"] != "from "+m.name || got[0]["MessageId"] != first["MessageId"] {
				t.Fatalf("%s: received %v at %s, want what was sent at %s: %v", name, got, next.name, m.name, first)
			}
			for _, at := range f.all {
				if n := at.count(q, "ApproximateNumberOfMessagesNotVisible"); n != 1 {
					t.Errorf("%s: %d messages in flight, as %s says", name, n, at.name)
				}
			}
			m.call("ChangeMessageVisibility", object{"QueueUrl": q, "ReceiptHandle": got[0]["ReceiptHandle"], "VisibilityTimeout": 0})
			got = last.messages(q, nil)
			if len(got) != 1 {
				t.Fatalf("%s: %d messages came back", name, len(got))
			}
			m.call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": got[0]["ReceiptHandle"]})
			if n := next.count(q, "ApproximateNumberOfMessages"); n != 0 {
				t.Errorf("%s: %d messages are left", name, n)
			}
			if code := m.rejected("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": "nonsense"}); code != "ReceiptHandleIsInvalid" {
				t.Errorf("%s: a bad handle at %s: %s", name, m.name, code)
			}
		}
		_, others := f.home(name)
		for i := range 3 {
			send := object{"QueueUrl": q, "MessageBody": fmt.Sprint("purged ", i)}
			if fifo {
				send["MessageGroupId"] = "h"
			}
			others[0].call("SendMessage", send)
		}
		others[1].call("PurgeQueue", object{"QueueUrl": q})
		if n := others[0].count(q, "ApproximateNumberOfMessages"); n != 0 {
			t.Errorf("%s: %d messages are left by a purge", name, n)
		}
		others[0].call("DeleteQueue", object{"QueueUrl": q})
		if code := others[1].rejected("ReceiveMessage", object{"QueueUrl": q}); code != "AWS.SimpleQueueService.NonExistentQueue" {
			t.Errorf("%s: a receive of a deleted queue: %s", name, code)
		}
	}
}

// A long poll at one gateway receives a message sent at another, whichever gateway owns the queue.
func TestPollsWaitAtTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		q := f.all[0].create("polled", nil)
		home, others := f.home("polled")
		for _, at := range []*fleetMember{home, others[0]} {
			for _, from := range []*fleetMember{home, others[0]} {
				sent := make(chan struct{})
				go func() {
					defer close(sent)
					testcheck.Sleep(200 * time.Millisecond)
					from.call("SendMessage", object{"QueueUrl": q, "MessageBody": "x"})
				}()
				began := time.Now()
				got := at.messages(q, nil)
				<-sent
				if len(got) != 1 || time.Since(began) > time.Second {
					t.Errorf("polled at %s, sent at %s: %v after %v", at.name, from.name, got, time.Since(began))
					continue
				}
				at.call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": got[0]["ReceiptHandle"]})
			}
		}
		// An abandoned long poll hides no messages.
		const patience = 300 * time.Millisecond
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		time.AfterFunc(patience, cancel)
		began := time.Now()
		_, err := others[0].send(ctx, others[0].request("ReceiveMessage", object{"QueueUrl": q, "WaitTimeSeconds": 20}))
		testcheck.Must(t, err)
		if took := time.Since(began); took != patience {
			t.Errorf("a poll that was given up after %v ended after %v", patience, took)
		}
		// Until the cancellation reaches the owner, the poll can still take a message.
		synctest.Wait()
		home.call("SendMessage", object{"QueueUrl": q, "MessageBody": "y"})
		if got := home.messages(q, nil); len(got) != 1 {
			t.Errorf("received %v behind a poll that was given up", got)
		}
	})
}

// Queues and their in-flight messages fail over when a gateway leaves or crashes. Clients of the
// other gateways see no error.
func TestQueuesOutliveGateways(t *testing.T) {
	t.Parallel()
	for how, lose := range map[string]func(*fleet, *fleetMember){
		"leaves": func(f *fleet, m *fleetMember) { testcheck.Must(f.t, m.cluster.Leave(f.t.Context())) },
		"dies":   func(f *fleet, m *fleetMember) { f.lose(m) },
	} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newVirtualFleet(t, "a", "b", "c")
				q := f.all[0].create("moves.fifo", object{"FifoQueue": "true"})
				home, others := f.home("moves.fifo")
				send := func(m *fleetMember, id string) object {
					return m.call("SendMessage", object{"QueueUrl": q, "MessageBody": id, "MessageGroupId": id, "MessageDeduplicationId": id})
				}
				first := send(others[0], "one")
				got := others[0].messages(q, nil)
				if len(got) != 1 {
					t.Fatalf("received %v", got)
				}
				polled := make(chan []object, 1)
				go func() { polled <- others[1].messages(q, object{"WaitTimeSeconds": 15}) }()
				testcheck.Elapse(300 * time.Millisecond)
				lose(f, home)
				began := time.Now()
				if again := send(others[1], "one"); again["MessageId"] != first["MessageId"] {
					t.Errorf("a message sent again is %v, not %v", again, first)
				}
				took := time.Since(began)
				t.Logf("served again after %v", took)
				send(others[0], "two")
				if list := <-polled; len(list) != 1 || list[0]["Body"] != "two" {
					t.Errorf("the poll that moved got %v", list)
				}
				others[1].call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": got[0]["ReceiptHandle"]})
				if n := others[0].count(q, "ApproximateNumberOfMessagesNotVisible"); n != 1 {
					t.Errorf("%d messages are in flight, want 1", n)
				}
				if how == "leaves" { // it still has clients
					if n := home.count(q, "ApproximateNumberOfMessagesNotVisible"); n != 1 {
						t.Errorf("%d messages are in flight, as the one that left says", n)
					}
				}
			})
		})
	}
}

// Invalid peer operations are rejected.
func TestStrangeOperations(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "a")
	for _, data := range []string{"", "x", "\xc0", "\x81\xa1k\x63", "\x81\xa1k\x01", "\x82\xa1k\x03\xa1h\x91\xa1x", "\xdd\xff\xff\xff\xff"} {
		if response, err := f.all[0].server.PeerHandler(t.Context(), "b", []byte(data)); err == nil {
			t.Errorf("%q is answered: %q", data, response)
		}
	}
	if got, err := f.all[0].send(t.Context(), f.all[0].request("ListQueues", object{})); err != nil || got.status != http.StatusOK {
		t.Errorf("answer %v, %v", got.status, err)
	}
}

// The admin API of every gateway reports the same members and queue owners.
func TestOverviewOfGateways(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "a", "b")
	for i := range 20 {
		f.all[0].create(fmt.Sprint("q", i), nil)
	}
	for _, m := range f.all {
		list, err := m.server.Overview().Gateways(t.Context())
		testcheck.Must(t, err)
		if len(list.Gateways) != 2 || !list.Several || list.Trouble != "" || list.Gateways[0].Queues+list.Gateways[1].Queues != 20 || list.Gateways[0].Queues == 0 {
			t.Errorf("%s says %+v", m.name, list)
		}
		for _, g := range list.Gateways {
			if g.Self != (g.Name == m.name) || g.Trouble != "" {
				t.Errorf("%s says %+v", m.name, g)
			}
		}
		queues, _, err := m.server.Overview().List(t.Context(), "", "", 100)
		testcheck.Must(t, err)
		for _, q := range queues {
			if home, _ := f.home(q.Name); q.Home != home.name {
				t.Errorf("%s says that %s is at %q, want %s", m.name, q.Name, q.Home, home.name)
			}
		}
	}
}

// Deleting a queue through a gateway other than its owner causes no lookup of its topic and no error log.
func TestDeletionElsewhereIsQuiet(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var log testcheck.Log
	f := newFleetLogging(t, &log, "a", "b")
	for i := range 10 {
		name := fmt.Sprint("gone", i)
		q := f.all[0].create(name, nil)
		home, others := f.home(name)
		home.call("SendMessage", object{"QueueUrl": q, "MessageBody": "x"})
		if got := home.messages(q, nil); len(got) != 1 {
			t.Fatalf("received %v", got)
		}
		others[0].call("DeleteQueue", object{"QueueUrl": q})
	}
	if lines := log.Lines("level="); len(lines) > 0 {
		t.Errorf("logged %q", lines)
	}
}

// A long poll reports that its queue was deleted even if its gateway's catalog lags behind the owner's.
func TestOwnerReportsDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		q := f.all[0].create("polled", nil)
		home, others := f.home("polled")
		response := make(chan string, 1)
		go func() {
			defer close(response)
			response <- others[0].rejected("ReceiveMessage", object{"QueueUrl": q, "WaitTimeSeconds": 20})
		}()
		testcheck.Sleep(time.Second)
		others[0].topics.lag.Store(int64(50 * time.Millisecond))
		home.call("DeleteQueue", object{"QueueUrl": q})
		if got := <-response; !strings.Contains(got, "NonExistentQueue") {
			t.Errorf("the poll is answered with %s", got)
		}
	})
}

// A gateway whose catalog lags does not mistake a deleted queue for the one that it is asked to
// create or to delete.
func TestCreateAndDeleteCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		a, behind := f.all[0], f.all[1]
		q := a.create("again", nil)
		behind.topics.lag.Store(int64(700 * time.Millisecond))
		deleted := make(chan struct{})
		go func() {
			defer close(deleted)
			a.call("DeleteQueue", object{"QueueUrl": q})
		}()
		testcheck.Sleep(100 * time.Millisecond)
		a.rejected("GetQueueUrl", object{"QueueName": "again"}) // its topic still exists
		behind.create("again", nil)
		<-deleted

		a.call("DeleteQueue", object{"QueueUrl": q})
		a.create("again", nil)
		behind.call("DeleteQueue", object{"QueueUrl": q})
		a.rejected("GetQueueUrl", object{"QueueName": "again"})
	})
}
