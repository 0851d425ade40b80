package gateway_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/internal/console"
	"sqsgate/internal/testcheck"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// countReadSessions counts the read sessions that start on a topic from now on.
func (s *stack) countReadSessions(topic string) *atomic.Int64 {
	sessions := new(atomic.Int64)
	s.t.Cleanup(s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		m, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
		for _, read := range m.GetInitRequest().GetTopicsReadSettings() {
			if read.GetPath() == topic {
				sessions.Add(1)
			}
		}
		return topicd.Fault{}
	}))
	return sessions
}

// Each burst is over before the first sample, and the queue becomes idle after each.
func TestConsoleChartsUnwatchedBursts(t *testing.T) {
	t.Parallel()
	slow := func(o *partition.Options) {
		o.FIFORate = 4
		o.ThrottleWait = -1
		o.IdleTimeout = 30 * time.Second
	}
	inBubble(t, parts{pool: slow}, func(t *testing.T, s *stack) {
		v := s.visit(console.Options{})
		url := s.create("q.fifo", object{"FifoQueue": "true"})
		testcheck.Elapse(15 * time.Second)

		for burst := range 2 {
			s.sendTen(url, burst)
			testcheck.Elapse(2 * time.Minute)
		}

		if c := v.sendsChart("q.fifo"); c.total(c.Rejected) != 12 || c.total(c.In) != 8 {
			t.Errorf("the chart is %+v, want 12 rejected and 8 accepted messages", c)
		}
	})
}

func TestConsoleChartsUnwatchedSendsToAClosedQueue(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		v := s.visit(console.Options{})
		url := s.create("q", nil)
		sessions := s.countReadSessions("/local/q")
		testcheck.Elapse(5 * time.Second)

		for round := range 3 {
			s.sendBodies(url, slices.Repeat([]string{"x"}, round+1)...)
			testcheck.Elapse(10 * time.Second)
		}
		if sessions.Load() != 0 || isOpen(s, "q") {
			t.Errorf("sampling has opened the queue, or started %d read sessions", sessions.Load())
		}

		if got, want := fmt.Sprint(v.sendsChart("q").In), "[0 0.1 0.2 0.3 0]"; got != want {
			t.Errorf("the accepted rates are %s, want %s", got, want)
		}
		if sessions.Load() == 0 {
			t.Error("the count for the page has started no read session, so the test cannot detect one")
		}
	})
}

func TestConsoleChartsAnUnwatchedBacklog(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{}, func(t *testing.T, s *stack) {
		v := s.visit(console.Options{})
		url := s.create("q", object{"VisibilityTimeout": "600"})
		send := func(batches int) {
			for range batches {
				s.sendBodies(url, slices.Repeat([]string{"x"}, 10)...)
			}
		}
		send(210) // This is more than a partition reads ahead.
		s.messages(url, object{"MaxNumberOfMessages": 1})
		testcheck.Elapse(5 * time.Second)

		sessions := s.countReadSessions("/local/q")
		for range 3 {
			send(1)
			testcheck.Elapse(10 * time.Second)
		}
		if n := sessions.Load(); n != 0 {
			t.Errorf("sampling has started %d read sessions", n)
		}

		if got, want := fmt.Sprint(v.sendsChart("q").Visible), "[0 2109 2119 2129 2129]"; got != want {
			t.Errorf("the visible messages are %s, want %s", got, want)
		}
	})
}

func TestConsoleNamesTheGatewayThatCountsSends(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newVirtualFleet(t, "a", "b")
		f.all[0].create("q.fifo", object{"FifoQueue": "true"})
		f.all[0].create("sharded.fifo", object{"FifoQueue": "true", "YdbShards": "4", "DeduplicationScope": "messageGroup"})
		f.all[0].create("q", nil)
		testcheck.Elapse(5 * time.Second)
		see := func(m *fleetMember, queue string, texts ...string) string {
			t.Helper()
			return m.visit(console.Options{}).see(http.StatusOK, "/ui/queues/"+queue, texts...)
		}

		owner, others := f.home("q.fifo")
		see(others[0], "q.fifo", "The queue's owner counts its sends.", "the console of gateway “"+owner.name+"”.")
		if strings.Contains(see(owner, "q.fifo"), "counted-by") {
			t.Error("the owner refers to another gateway")
		}

		see(f.all[0], "sharded.fifo", "The owner of each shard", "the console of gateway “b”.")

		owner, others = f.home("q")
		see(owner, "q", "Each gateway counts the sends that it serves.", "consoles too.")
		see(others[0], "q", "starting with gateway “"+owner.name+"”.")
	})
}
