package admin_test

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

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// countReadSessions counts the read sessions that start on a topic from now on.
func countReadSessions(s *teststack.Stack, topic string) *atomic.Int64 {
	sessions := new(atomic.Int64)
	s.T.Cleanup(s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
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
	teststack.Run(t, teststack.Options{Pool: slow}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		url := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		testcheck.Elapse(15 * time.Second)

		for burst := range 2 {
			sendTen(s, url, burst)
			testcheck.Elapse(2 * time.Minute)
		}

		if c := readSendsChart(v, "q.fifo"); c.total(c.Rejected) != 12 || c.total(c.In) != 8 {
			t.Errorf("the chart is %+v, want 12 rejected and 8 accepted messages", c)
		}
	})
}

func TestConsoleChartsUnwatchedSendsToAClosedQueue(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		url := s.CreateQueue("q", nil)
		sessions := countReadSessions(s, "/local/q")
		testcheck.Elapse(5 * time.Second)

		for round := range 3 {
			s.Send(url, slices.Repeat([]string{"x"}, round+1)...)
			testcheck.Elapse(10 * time.Second)
		}
		if sessions.Load() != 0 || teststack.IsLoaded(s, "q") {
			t.Errorf("sampling has opened the queue, or started %d read sessions", sessions.Load())
		}

		if got, want := fmt.Sprint(readSendsChart(v, "q").In), "[0 0.1 0.2 0.3 0]"; got != want {
			t.Errorf("the accepted rates are %s, want %s", got, want)
		}
		if sessions.Load() == 0 {
			t.Error("the count for the page has started no read session, so the test cannot detect one")
		}
	})
}

func TestConsoleChartsAnUnwatchedBacklog(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		v := s.OpenConsole(console.Options{})
		url := s.CreateQueue("q", object{"VisibilityTimeout": "600"})
		send := func(batches int) {
			for range batches {
				s.Send(url, slices.Repeat([]string{"x"}, 10)...)
			}
		}
		send(210) // This is more than a partition reads ahead.
		s.Receive(url, object{"MaxNumberOfMessages": 1})
		testcheck.Elapse(5 * time.Second)

		sessions := countReadSessions(s, "/local/q")
		for range 3 {
			send(1)
			testcheck.Elapse(10 * time.Second)
		}
		if n := sessions.Load(); n != 0 {
			t.Errorf("sampling has started %d read sessions", n)
		}

		if got, want := fmt.Sprint(readSendsChart(v, "q").Visible), "[0 2109 2119 2129 2129]"; got != want {
			t.Errorf("the visible messages are %s, want %s", got, want)
		}
	})
}

func TestConsoleNamesTheGatewayThatCountsSends(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		f.All[0].CreateQueue("q.fifo", object{"FifoQueue": "true"})
		f.All[0].CreateQueue("sharded.fifo", object{"FifoQueue": "true", "YdbShards": "4", "DeduplicationScope": "messageGroup"})
		f.All[0].CreateQueue("q", nil)
		testcheck.Elapse(5 * time.Second)
		see := func(m *teststack.FleetMember, queue string, texts ...string) string {
			t.Helper()
			return m.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/"+queue, texts...)
		}

		owner, others := f.Owner("q.fifo")
		see(others[0], "q.fifo", "The queue's owner counts its sends.", "the console of gateway “"+owner.Name+"”.")
		if strings.Contains(see(owner, "q.fifo"), "counted-by") {
			t.Error("the owner refers to another gateway")
		}

		see(f.All[0], "sharded.fifo", "The owner of each shard", "the console of gateway “b”.")

		owner, others = f.Owner("q")
		see(owner, "q", "Each gateway counts the sends that it serves.", "consoles too.")
		see(others[0], "q", "starting with gateway “"+owner.Name+"”.")
	})
}
