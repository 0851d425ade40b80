package cluster_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/cluster"
	"sqsgate/internal/ydb"
	"sqsgate/members"
	"sqsgate/topicd"
)

// site is a topic server and gateways before it, all in a bubble of virtual time.
type site struct {
	t       *testing.T
	control *topicd.Control
	conn    *ydb.Conn
	running []*cluster.Cluster
	log     *slog.Logger // of the gateways that are started from now on
}

func onSite(t *testing.T, test func(t *testing.T, s *site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, control: topicd.NewControl()}
		server, err := topicd.New(topicd.Options{FS: vfs.NewMem(), Control: s.control})
		if err != nil {
			t.Fatal(err)
		}
		s.conn = ydb.InProcess("/local", server.Register)
		defer func() {
			for _, c := range s.running {
				c.Close()
			}
			if err := s.conn.Close(context.Background()); err != nil {
				t.Error(err)
			}
			if err := server.Close(); err != nil {
				t.Error(err)
			}
		}()
		test(t, s)
	})
}

func (s *site) options(name string) cluster.Options {
	return cluster.Options{
		Topics: buffering{s.conn.Topics()}, Scheme: s.conn.Scheme(), Database: "/local", StateRoot: "state", Name: name, Peer: name + ":1",
		Protocols: members.Protocols{Min: 1, Max: 1}, Logger: s.log,
	}
}

// buffering is a connection that takes what is written before the server does, as one over a network.
type buffering struct {
	Ydb_Topic_V1.TopicServiceClient
}

// StreamWrite is that of a TopicServiceClient.
func (b buffering) StreamWrite(ctx context.Context, opts ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamWriteClient, error) {
	stream, err := b.TopicServiceClient.StreamWrite(ctx, opts...)
	if err != nil {
		return nil, err
	}
	s := &bufferedStream{stream, make(chan *Ydb_Topic.StreamWriteMessage_FromClient, 1000)}
	go func() {
		for {
			select {
			case m := <-s.sent:
				_ = stream.Send(m) // Recv tells
			case <-ctx.Done():
				return
			}
		}
	}()
	return s, nil
}

type bufferedStream struct {
	Ydb_Topic_V1.TopicService_StreamWriteClient
	sent chan *Ydb_Topic.StreamWriteMessage_FromClient
}

// Send is that of a StreamWriteClient.
func (s *bufferedStream) Send(m *Ydb_Topic.StreamWriteMessage_FromClient) error {
	s.sent <- m
	return nil
}

func (s *site) start(name string) *cluster.Cluster {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
	defer cancel()
	c, err := cluster.Start(s.options(name))
	if err != nil {
		s.t.Fatal(err)
	}
	s.running = append(s.running, c)
	if err := c.Await(ctx); err != nil {
		s.t.Fatal(err)
	}
	return c
}

func names(c *cluster.Cluster) (list []string) {
	all, _ := c.Members()
	for _, m := range all {
		list = append(list, m.Name)
	}
	return list
}

func wantMembers(t *testing.T, want []string, all ...*cluster.Cluster) {
	t.Helper()
	for i, c := range all {
		if got := names(c); !slices.Equal(got, want) {
			t.Errorf("gateway %d sees %v, want %v", i, got, want)
		}
	}
}

// within waits until it is so and tells how long that took.
func within(t *testing.T, most time.Duration, so func() bool) {
	t.Helper()
	for begin := time.Now(); !so(); <-time.After(10 * time.Millisecond) {
		if time.Since(begin) > most {
			t.Fatalf("not so after %v", most)
		}
	}
}

func TestMembersAgree(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		c := s.start("c")
		<-time.After(time.Second)
		wantMembers(t, []string{"a", "b", "c"}, a, b, c)
		homes := map[string]int{}
		for i := range 300 {
			queue := fmt.Sprint("q", i)
			home, _, _ := a.Home(queue)
			homes[home.Name]++
			for _, x := range []*cluster.Cluster{a, b, c} {
				got, here, ok := x.Home(queue)
				if _, self := x.Members(); !ok || got.ID != home.ID || here != (self == home.ID) || x.Mandate(queue) != here {
					t.Fatalf("home of %s: %+v %v, mandate %v, want %+v", queue, got, here, x.Mandate(queue), home)
				}
			}
		}
		if len(homes) != 3 {
			t.Errorf("homes %v, want some at each", homes)
		}
		for _, x := range []*cluster.Cluster{a, b, c} {
			if err := x.Ready(); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestLeaving(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a := s.start("a")
		var warnings strings.Builder
		s.log = slog.New(slog.NewTextHandler(&warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
		b := s.start("b")
		if err := b.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		within(t, time.Second, func() bool { return len(names(a)) == 1 })
		if others := a.Others(); len(others) != 1 || others[0].Name != "b" {
			t.Errorf("others %+v, want the one that left: it may have queues to hand over", others)
		}
		<-time.After(time.Minute)
		wantMembers(t, []string{"a"}, a)
		if others := a.Others(); len(others) != 0 {
			t.Errorf("others %+v after a minute", others)
		}
		if b.Close(); warnings.Len() > 0 {
			t.Errorf("the gateway that left warns: %s", &warnings)
		}
	})
}

func TestSilenceIsFoundOut(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		<-time.After(time.Second)
		b.Close()
		within(t, 1500*time.Millisecond, func() bool { return len(names(a)) == 1 })
		b = s.start("b") // another process of the name
		<-time.After(time.Second)
		wantMembers(t, []string{"a", "b"}, a, b)
	})
}

func TestSuspected(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		<-time.After(time.Second)
		_, of := b.Members()
		b.Close()
		<-time.After(10 * time.Millisecond) // its last beat has come
		a.Suspect(of)
		within(t, 150*time.Millisecond, func() bool { return len(names(a)) == 1 })
	})
}

// A member that lives, and whose address refuses connections all the same, is not expelled,
// however often it is suspected.
func TestSuspectedInVain(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		<-time.After(time.Second)
		_, of := b.Members()
		_, before := s.bounds()
		for range 5000 {
			a.Suspect(of)
			<-time.After(time.Millisecond)
		}
		if _, now := b.Members(); now != of {
			t.Error("it was expelled")
		}
		wantMembers(t, []string{"a", "b"}, a, b)
		if _, after := s.bounds(); after-before > 120 {
			t.Errorf("%d records in five seconds", after-before)
		}
	})
}

// bounds are those of the log.
func (s *site) bounds() (start, end int64) {
	s.t.Helper()
	r, err := ydb.OpenReader(s.t.Context(), s.conn.Topics(), ydb.ReadRequest{Path: "/local/state/gateways", Credit: 1})
	if err != nil {
		s.t.Fatal(err)
	}
	defer r.Close()
	return r.Bounds()
}

// hold delays what a gateway writes until a time.
func (s *site) hold(name string, until time.Time) {
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, ok := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		if !ok {
			return topicd.Fault{}
		}
		for _, one := range m.GetWriteRequest().GetMessages() {
			if r, err := members.Decode(one.GetData()); err == nil && r.Name == name {
				return topicd.Fault{Delay: max(0, time.Until(until))}
			}
		}
		return topicd.Fault{}
	})
}

// The beats of a while in which the log stood still do not count as many rounds: whoever gets
// through first finds nobody silent.
func TestLogGoesOnForOneFirst(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		<-time.After(time.Second)
		_, of := b.Members()
		s.hold("a", time.Now().Add(3*time.Second))
		s.hold("b", time.Now().Add(3300*time.Millisecond))
		<-time.After(5 * time.Second)
		if _, now := b.Members(); now != of {
			t.Error("a gateway was expelled")
		}
		wantMembers(t, []string{"a", "b"}, a, b)
	})
}

// Two processes with one name take it from each other, and say so.
func TestOneNameTwice(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		first := s.start("a")
		o := s.options("a")
		o.Peer = "other:1"
		second, err := cluster.Start(o)
		if err != nil {
			t.Fatal(err)
		}
		s.running = append(s.running, second)
		within(t, time.Second, func() bool { return first.Ready() != nil })
		if err := first.Ready(); !strings.Contains(err.Error(), `another process has its name, "a", at other:1`) {
			t.Errorf("ready: %v", err)
		}
		within(t, time.Second, func() bool { return second.Mandate("q") })
		if first.Mandate("q") {
			t.Error("the older one has a mandate still")
		}
		moves, began := 0, time.Now()
		for last := ""; time.Since(began) < 10*time.Minute; <-time.After(100 * time.Millisecond) {
			if list, _ := first.Members(); len(list) == 1 && list[0].Peer != last {
				last = list[0].Peer
				moves++
			}
		}
		if moves > 30 {
			t.Errorf("the name went to and fro %d times in ten minutes", moves)
		}
	})
}

// Who speaks no protocol in common with a member is refused, with one line, and says that it is none.
func TestRefusedProtocol(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		var lines bytes.Buffer
		o := s.options("a")
		o.Logger = slog.New(slog.NewTextHandler(&lines, nil))
		a, err := cluster.Start(o)
		if err != nil {
			t.Fatal(err)
		}
		s.running = append(s.running, a)
		<-time.After(time.Second)
		o = s.options("b")
		o.Protocols = members.Protocols{Min: 2, Max: 3}
		b, err := cluster.Start(o)
		if err != nil {
			t.Fatal(err)
		}
		s.running = append(s.running, b)
		<-time.After(time.Minute)
		wantMembers(t, []string{"a"}, a, b)
		if b.Ready() == nil || b.Mandate("q") {
			t.Errorf("ready %v, mandate %v", b.Ready(), b.Mandate("q"))
		}
		if n := strings.Count(lines.String(), "gateway is refused"); n != 1 {
			t.Errorf("%d lines:\n%s", n, lines.String())
		}
	})
}

// A gateway that is expelled though it lives comes back, with another id.
func TestExpelledComesBack(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		<-time.After(time.Second)
		_, before := b.Members()
		s.hold("b", time.Now().Add(2*time.Second))
		within(t, 1900*time.Millisecond, func() bool { return len(names(b)) == 1 })
		if home, here, _ := b.Home("q"); here || home.Name != "a" || b.Mandate("q") || b.Ready() == nil {
			t.Errorf("an expelled gateway takes itself for a member: home %+v", home)
		}
		within(t, 5*time.Second, func() bool { return len(names(a)) == 2 && b.Ready() == nil })
		if _, after := b.Members(); after == before {
			t.Error("it is back with its former id")
		}
	})
}

// While the log stands still nobody is expelled, and mandates end.
func TestLogThatStandsStill(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a, b := s.start("a"), s.start("b")
		<-time.After(time.Second)
		until := time.Now().Add(3 * time.Second)
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "StreamWrite" && p.Direction == topicd.FromClient {
				return topicd.Fault{Delay: time.Until(until)}
			}
			return topicd.Fault{}
		})
		<-time.After(2500 * time.Millisecond)
		wantMembers(t, []string{"a", "b"}, a, b)
		for _, x := range []*cluster.Cluster{a, b} {
			if x.Mandate("q") {
				t.Error("there is a mandate, though no beat came back for seconds")
			}
		}
		<-time.After(10 * time.Second)
		wantMembers(t, []string{"a", "b"}, a, b)
		if a.Mandate("q") == b.Mandate("q") {
			t.Error("not exactly one has the mandate")
		}
	})
}

// The first gateway after a long time finds a log in which nobody lives.
func TestOldLog(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		a := s.start("a")
		<-time.After(time.Second)
		a.Close()
		<-time.After(10 * time.Minute)
		b := s.start("b")
		wantMembers(t, []string{"b"}, b)
	})
}

// Who wants to be alone can see who is not.
func TestBeating(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		want := func(want ...string) {
			t.Helper()
			list, err := cluster.Beating(t.Context(), s.conn.Topics(), "/local", "state")
			var got []string
			for _, m := range list {
				got = append(got, m.Name)
			}
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%v, %v, want %v", got, err, want)
			}
		}
		want()
		a, b := s.start("a"), s.start("b")
		want("a", "b")
		if err := b.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		want("a")
		a.Close()
		want("a")
		<-time.After(2 * time.Minute)
		want()
	})
}

func TestOptionsAreChecked(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		for _, change := range []func(*cluster.Options){
			func(o *cluster.Options) { o.Name = "" },
			func(o *cluster.Options) { o.Peer = "" },
			func(o *cluster.Options) { o.Topics = nil },
			func(o *cluster.Options) { o.Protocols = members.Protocols{Min: 2, Max: 1} },
		} {
			o := s.options("a")
			change(&o)
			if c, err := cluster.Start(o); err == nil {
				c.Close()
				t.Errorf("%+v is taken", o)
			}
		}
	})
}
