package cluster_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cluster/members"
	"sqsgate/cluster/peers"
	"sqsgate/gateway"
	"sqsgate/gateway/broker/homes"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// lateLink connects two gateways, and can hold requests back. The gateway named in home owns every queue.
type lateLink struct {
	t             *testing.T
	sender, owner *teststack.Stack
	queue         string
	control       *topicd.Control

	mu      sync.Mutex
	home    string
	changed chan struct{}
	holding int    // how many more requests are lost
	held    []byte // the first of them
	onHold  func()
	onLate  func(response []byte) // of the held request; it may be nil
}

// lateMember is one gateway's side of a lateLink. It implements homes.Cluster and homes.Conns.
type lateMember struct {
	*lateLink
	name, other string
}

func memberNamed(name string) members.Member {
	return members.Member{ID: members.ID{name[0]}, Name: name, Peer: name}
}

func (m lateMember) Home(string) (home members.Member, here, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return memberNamed(m.home), m.home == m.name, true
}

func (m lateMember) Mandate(queue string) bool {
	_, here, _ := m.Home(queue)
	return here
}

func (m lateMember) Members() ([]members.Member, members.ID) {
	return []members.Member{memberNamed("owner"), memberNamed("sender")}, memberNamed(m.name).ID
}

func (m lateMember) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

func (m lateMember) Others() []members.Member { return []members.Member{memberNamed(m.other)} }

func (lateMember) Version() int64 { return 0 }

func (lateMember) Suspect(members.ID) {}

func (lateMember) Ready() error { return nil }

func (lateMember) LastError(string) error { return nil }

func (lateMember) Keep([]string) {}

func (m lateMember) Do(ctx context.Context, to string, request []byte, onLate func([]byte)) ([]byte, error) {
	if to == "sender" {
		return m.sender.Server.PeerHandler(ctx, m.name, request)
	}
	m.mu.Lock()
	lost := m.holding > 0
	m.holding--
	if lost && m.held == nil {
		m.held = request
		m.onLate = onLate
	}
	onHold := m.onHold
	m.mu.Unlock()
	if !lost {
		return m.owner.Server.PeerHandler(ctx, m.name, request)
	}
	if onHold != nil {
		onHold()
	}
	return nil, peers.ErrNoResponse
}

func newLateLink(t *testing.T) *lateLink {
	t.Helper()
	l := &lateLink{t: t, home: "owner", changed: make(chan struct{})}
	server := testserver.Start(t, topicd.Options{})
	l.control = server.Control
	start := func(m lateMember) *teststack.Stack {
		s := teststack.New(t, teststack.Options{SharedServer: server, Join: func(*ydb.Conn) *homes.Homes {
			h := homes.New(m, m, func(string) []byte { return nil }, slog.New(slog.DiscardHandler), nil)
			t.Cleanup(h.Close)
			return h
		}, Gateway: func(o *gateway.Options) { o.PurgeCooldown = time.Minute }})
		return s
	}
	l.owner = start(lateMember{l, "owner", "sender"})
	l.sender = start(lateMember{l, "sender", "owner"})
	l.queue = l.sender.CreateQueue("q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true", "VisibilityTimeout": "600"})
	l.want() // The sender learns the owner's term.
	return l
}

// hold loses the next n requests to the owner, and keeps the first for deliver.
func (l *lateLink) hold(n int, onHold func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holding = n
	l.onHold = onHold
}

func (l *lateLink) deliver() {
	l.t.Helper()
	l.hold(0, nil)
	_, err := l.owner.Server.PeerHandler(l.t.Context(), "sender", l.held)
	testcheck.Must(l.t, err)
}

func (l *lateLink) moveHome(to string) {
	l.mu.Lock()
	l.home = to
	close(l.changed)
	l.changed = make(chan struct{})
	l.mu.Unlock()
	testcheck.Sleep(time.Second) // The former owner closes the queue.
}

func (l *lateLink) send(at *teststack.Stack, body string) { at.SendToShard(l.queue, 0, 1, body) }

// want receives at the sender, and returns the first receipt handle.
func (l *lateLink) want(bodies ...string) (handle string) {
	l.t.Helper()
	var got []string
	for _, m := range slices.Backward(l.sender.Receive(l.queue, object{"WaitTimeSeconds": 0})) {
		got = append(got, teststack.Text(m["Body"]))
		handle = teststack.Text(m["ReceiptHandle"])
	}
	if !slices.Equal(got, bodies) {
		l.t.Errorf("received %q, want %q", got, bodies)
	}
	return handle
}

func (l *lateLink) hide(at *teststack.Stack, handle string, seconds int) {
	at.Call("ChangeMessageVisibility", object{"QueueUrl": l.queue, "ReceiptHandle": handle, "VisibilityTimeout": seconds})
}

// An attempt that arrives after its client has gone on has no effect.
func TestLateAttempt(t *testing.T) {
	for name, story := range map[string]func(*lateLink){
		"visibility": func(l *lateLink) {
			l.send(l.sender, "x")
			handle := l.want("x")
			l.hold(1, nil)
			l.hide(l.sender, handle, 5)
			l.hide(l.owner, handle, 300)
			l.deliver()
			testcheck.Elapse(10 * time.Second)
			l.want()
		},
		"visibility whose retry ran at another owner": func(l *lateLink) {
			l.send(l.sender, "x")
			handle := l.want("x")
			l.hold(1, func() { l.moveHome("sender") })
			l.hide(l.sender, handle, 5)
			l.hide(l.sender, handle, 300)
			l.moveHome("owner")
			l.deliver()
			testcheck.Elapse(10 * time.Second)
			l.want()
		},
		"receive": func(l *lateLink) {
			l.hold(1, nil)
			l.want()
			l.send(l.owner, "x")
			l.deliver()
			l.want("x")
		},
		"response to a receive": func(l *lateLink) {
			l.queue = l.sender.CreateQueue("q", nil)
			l.send(l.owner, "x")
			var response []byte
			l.hold(1, func() {
				var err error
				response, err = l.owner.Server.PeerHandler(l.t.Context(), "sender", l.held)
				testcheck.Must(l.t, err)
			})
			l.want()
			l.onLate(response)
			l.sender.WantFirstReceive(l.queue)
		},
		"send to a queue that was created again": func(l *lateLink) {
			l.hold(1, func() {
				l.owner.Call("DeleteQueue", object{"QueueUrl": l.queue})
				l.owner.CreateQueue("q.fifo", object{"FifoQueue": "true"})
				l.deliver()
			})
			l.sender.ErrorCode("SendMessage", object{"QueueUrl": l.queue, "MessageBody": "x", "MessageGroupId": "g"})
			l.want()
		},
		"send": func(l *lateLink) {
			l.hold(1, nil)
			l.send(l.sender, "x")
			l.owner.Call("PurgeQueue", object{"QueueUrl": l.queue})
			l.deliver()
			l.want()
		},
		"purge": func(l *lateLink) {
			l.hold(1, nil)
			l.sender.Call("PurgeQueue", object{"QueueUrl": l.queue})
			l.send(l.owner, "x")
			testcheck.Elapse(time.Minute)
			l.deliver()
			l.want("x")
			l.owner.Call("PurgeQueue", object{"QueueUrl": l.queue}) // It is in no cooldown.
		},
		"visibility whose response was lost": func(l *lateLink) {
			l.queue = l.sender.CreateQueue("q", nil)
			l.send(l.sender, "x")
			handle := l.want("x")
			l.hold(1, func() {
				l.deliver()
				l.want("x")
			})
			l.hide(l.sender, handle, 0)
			l.want()
		},
		"purge whose response was lost": func(l *lateLink) {
			l.hold(1, func() {
				l.deliver()
				l.send(l.owner, "after")
			})
			l.sender.Call("PurgeQueue", object{"QueueUrl": l.queue})
			l.want("after")
		},
		"receive whose response was lost": func(l *lateLink) {
			l.send(l.sender, "x")
			l.hold(1, l.deliver)
			l.sender.WantFirstReceive(l.queue)
		},
		"receive from two partitions whose response was lost": func(l *lateLink) {
			l.queue = l.sender.CreateQueue("two.fifo", teststack.Sharded("two.fifo", 1, "YdbMinActivePartitions", "2"))
			l.owner.SendToShard(l.queue, 0, 2, "x")
			l.owner.SendToShard(l.queue, 1, 2, "y")
			l.hold(1, l.deliver)
			l.sender.Receive(l.queue, object{"MaxNumberOfMessages": 1})
			l.sender.WantFirstReceive(l.queue)
		},
		"receive that is canceled as it completes": func(l *lateLink) {
			l.send(l.owner, "x")
			testcheck.Elapse(2 * time.Second)
			l.hold(1, func() {
				ctx, cancel := context.WithCancel(l.t.Context())
				defer cancel()

				acknowledge := l.control.HoldAcks(l.owner.JournalPath("q.fifo"))
				time.AfterFunc(time.Millisecond, func() {
					acknowledge()
					cancel()
				})
				_, err := l.owner.Server.PeerHandler(ctx, "sender", l.held)
				testcheck.Must(l.t, err)
				l.owner.WantFirstReceive(l.queue)
			})
			l.want()
		},
		"purge that was given up": func(l *lateLink) {
			l.send(l.owner, "before")
			l.hold(1<<20, nil)
			if code := l.sender.ErrorCode("PurgeQueue", object{"QueueUrl": l.queue}); !strings.Contains(code, "ServiceUnavailable") {
				l.t.Fatalf("the purge ends with %s", code)
			}
			l.send(l.owner, "after")
			l.deliver()
			l.want("after")
		},
		"move of a task that was canceled": func(l *lateLink) {
			l.sender.CreateQueue("to.fifo", object{"FifoQueue": "true"})
			l.send(l.owner, "x")
			ends := l.sender.EndOffsets("q.fifo")
			ctx, cancel := context.WithCancel(l.t.Context())
			defer cancel()
			l.hold(1, cancel)
			if moved, err := l.sender.Server.Mover().MoveBelow(ctx, "q.fifo", "to.fifo", ends, 10); moved > 0 || err == nil {
				l.t.Fatalf("moved %d messages: %v", moved, err)
			}
			l.deliver()
			l.want("x")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(newLateLink(t)) })
		})
	}
}
