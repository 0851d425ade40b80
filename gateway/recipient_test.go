package gateway_test

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/movetask"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

// neighbors is a gateway that runs tasks, and has two queues on one topic. Only billing has a dead-letter queue.
type neighbors struct {
	*stack
	orders, billing, dead string
	taskLog               testcheck.Log
}

// runningTasks is inBubble for a gateway that runs move tasks and replays. They write to log.
func runningTasks(t *testing.T, p parts, log *testcheck.Log, test func(t *testing.T, s *stack)) {
	t.Helper()
	var tasks *movetask.Runner
	configure := p.gateway
	p.gateway = func(o *gateway.Options) {
		if configure != nil {
			configure(o)
		}

		var err error
		tasks, err = movetask.New(movetask.Options{Catalog: o.Catalog, Logger: slog.New(slog.NewTextHandler(log, nil))})
		testcheck.Must(t, err)
		o.MoveTasks = tasks
	}

	inBubble(t, p, func(t *testing.T, s *stack) {
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- tasks.Run(ctx, s.server) }()
		defer func() {
			stop()
			testcheck.Must(t, <-done)
		}()
		test(t, s)
	})
}

func withNeighbors(t *testing.T, p parts, suffix string, test func(t *testing.T, s *neighbors)) {
	t.Helper()
	n := &neighbors{orders: "orders" + suffix, billing: "orders" + suffix + "@billing" + suffix, dead: "dead" + suffix}
	runningTasks(t, p, &n.taskLog, func(t *testing.T, s *stack) {
		n.stack = s
		s.create(n.dead, sharded(n.dead, 1))
		s.create(n.orders, sharded(n.orders, 1))
		n.createBilling()
		test(t, n)
	})
}

func (s *neighbors) createBilling() {
	s.create(s.billing, sharded(s.billing, 1, "RedrivePolicy", redrivePolicy(s.dead, 1)))
}

// poison sends a message that orders processes, and that billing dead-letters.
func (s *neighbors) poison(body string) {
	s.t.Helper()
	s.sendGrouped(s.orders, body)
	s.wantBodies(s.orders, body)
	s.failAll(s.billing)
}

// moveOne runs a task that moves the only dead letter.
func (s *neighbors) moveOne(destination string) {
	s.t.Helper()
	s.startMove(s.dead, destination, 0)
	s.wantMove(s.dead, "COMPLETED 1/1", aSecond)
}

func (s *neighbors) replay(queue, query string, want int64) {
	s.t.Helper()
	s.adminChange(http.MethodPost, queue+"/replays?"+query, new(admin.Replay))
	if r := s.awaitReplay(queue); r.Status != "COMPLETED" || r.Sent != want {
		s.t.Fatalf("the replay is %+v, want %d messages", r, want)
	}
}

func (s *neighbors) depthOf(queue string) consumer.Depth {
	s.t.Helper()
	q, _ := s.catalog.Look(queue)
	depth, err := s.server.Console().Depth(s.t.Context(), &q)
	testcheck.Must(s.t, err)
	return depth
}

func TestCopiesReachOnlyTheirOwnQueue(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		withNeighbors(t, parts{}, suffix, func(t *testing.T, s *neighbors) {
			audit := "audit" + suffix
			s.create(audit, sharded(audit, 1))
			s.subscribeRaw(s.fanOut("events"+suffix, settings{"YdbTopic": s.orders}), audit)
			s.poison("paid")

			s.moveOne("")
			s.failAll(s.billing)
			s.moveOne(s.billing)
			s.failAll(s.billing)
			s.wantEdit(s.dead, "redrive?all=true", admin.EditResult{Matched: 1, Changed: 1})
			s.wantBodies(s.billing, "paid")
			s.replay(s.billing, "all=true", 1)
			s.wantBodies(s.billing, "paid")

			s.wantBodies(s.orders)
			s.wantBodies(audit, "paid")
			s.wantFound(s.orders, "state=deleted", "paid")
			if lines := s.taskLog.Lines("other consumers"); len(lines) > 0 {
				t.Errorf("the tasks have logged %q", lines)
			}
		})
	}
}

func TestOtherMovesReachEveryQueue(t *testing.T) {
	t.Parallel()
	withNeighbors(t, parts{}, "", func(_ *testing.T, s *neighbors) {
		s.poison("paid")
		s.moveOne(s.orders)
		s.sendGrouped(s.dead, "new")
		s.moveOne(s.billing)
		s.replay(s.orders, "all=true&to="+s.billing, 1)

		s.wantFound(s.orders, "", "paid", "new", "paid")
		s.wantFound(s.billing, "", "paid", "new", "paid")
	})
}

func TestCopiesToAllQueues(t *testing.T) {
	t.Parallel()
	p := parts{consumer: func(o *consumer.Options) { o.CopiesToAllQueues = true }}
	withNeighbors(t, p, "", func(_ *testing.T, s *neighbors) {
		s.poison("paid")
		s.wantRedriveWarnings("", "also reach the queue orders.")
		s.moveOne("")
		s.wantBodies(s.billing, "paid")
		s.replay(s.billing, "all=true", 1)

		s.wantBodies(s.orders, "paid", "paid")
	})
}

func TestYoungerAndRecreatedQueuesGetTheCopy(t *testing.T) {
	t.Parallel()
	withNeighbors(t, parts{}, "", func(_ *testing.T, s *neighbors) {
		const younger = "orders@v2"
		s.poison("old")
		s.call("DeleteQueue", object{"QueueUrl": s.billing})
		s.createBilling()
		s.create(younger, nil)
		s.sendGrouped(s.orders, "new")
		for _, queue := range []string{s.orders, s.billing, younger} {
			s.drain(queue)
		}

		s.moveOne("")
		s.wantBodies(s.billing, "old")
		s.wantBodies(younger, "old")
		s.wantBodies(s.orders)

		s.replay(s.orders, "all=true", 2)
		s.wantBodies(younger, "old")
	})
}

func TestCopyInDoubtReachesEveryQueue(t *testing.T) {
	t.Parallel()
	withNeighbors(t, parts{}, "", func(_ *testing.T, s *neighbors) {
		s.poison("paid")
		s.moveOne("")
		s.wantBodies(s.billing, "paid")

		mirrored := codec.Record{Codec: codec.Raw, Data: []byte("mirrored")}
		for _, stored := range s.read(ordersTopic, 0)[1].Metadata {
			mirrored.Metadata = append(mirrored.Metadata, item(stored.GetKey(), string(stored.GetValue())))
		}
		full := codec.Record{Codec: codec.Raw, Data: []byte("full"), Metadata: []codec.Item{item("k", strings.Repeat("x", 4090))}}
		s.write(ordersTopic, 0, "program", mirrored, full)
		s.drain(s.billing)
		s.replay(s.billing, "contains=full", 1)

		s.wantBodies(s.billing, "full")
		s.wantFound(s.orders, "", "mirrored", "full", "full")
	})
}

func TestClosedQueueNeitherCountsNorListsCopies(t *testing.T) {
	t.Parallel()
	withNeighbors(t, parts{}, "", func(t *testing.T, s *neighbors) {
		s.sendGrouped(s.orders, "paid")

		// The first count reads the journal, and the second one only the new records.
		for i := range 2 {
			s.failAll(s.billing)
			s.moveOne("")
			s.wantFound(s.orders, "", "paid")
			if got := s.depthOf(s.orders).Counts; got != (consumer.Counts{Visible: 1}) {
				t.Errorf("count %d is %+v", i, got)
			}
		}
	})
}

func TestClosedQueueReadsOnlySomeOfManyCopies(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	t.Run("without a read quota", func(t *testing.T) { countManyCopies(t, false, 16<<20) })
	t.Run("with a read quota", func(t *testing.T) { countManyCopies(t, true, 1<<20) })
}

// countManyCopies checks that the count of a closed queue stops reading copies after the given bytes.
func countManyCopies(t *testing.T, readQuota bool, bytes int) {
	const size, unread = 512 << 10, 2
	count := bytes/size + unread
	p := parts{consumer: func(o *consumer.Options) {
		o.IdleAfter = time.Minute
		o.ReadQuota = readQuota
	}}

	withNeighbors(t, p, "", func(t *testing.T, s *neighbors) {
		s.write(ordersTopic, 0, "program", numbered(0, count, size)...)
		s.drain(s.orders)
		s.drain(s.billing)
		testcheck.Elapse(3 * time.Minute)
		s.replay(s.billing, "all=true", int64(count))

		// New settings void the summary that the queue has left.
		_, err := s.catalog.SetAttributes(t.Context(), s.orders, settings{"DelaySeconds": "1"})
		testcheck.Must(t, err)
		if got := s.depthOf(s.orders); got.Visible != unread || got.Oldest.IsZero() {
			t.Errorf("the depth is %+v, want %d unread copies and an age", got, unread)
		}

		s.wantBodies(s.orders)
		if got := s.depthOf(s.orders).Counts; got != (consumer.Counts{}) {
			t.Errorf("the open queue counts %+v", got)
		}
	})
}

func TestConfinedTaskSparesTheOtherQueues(t *testing.T) {
	t.Parallel()
	runningTasks(t, withPolicies(t, "enforce"), new(testcheck.Log), func(t *testing.T, s *stack) {
		const billing = "orders@billing"
		s.store("dead", statementOf("Allow", guest, "sqs:*"))
		s.store("orders")
		s.store(billing, statementOf("Allow", guest, "sqs:*"))
		s.wantAs("ADMIN", "SetQueueAttributes", changeOf(billing, redriveTo("dead")), "200")
		s.wantAs("ADMIN", "SendMessage", sendTo("orders"), "200")
		s.wantEdit(billing, "redrive?all=true&to=dead", admin.EditResult{Matched: 1, Changed: 1})

		// The copy can still reach other consumers, so the rights on its own queue are not enough.
		task := object{"SourceArn": queuePrefix + "dead"}
		s.wantAs("GUEST", "StartMessageMoveTask", task, "403")
		s.wantAs("ADMIN", "StartMessageMoveTask", task, "200")
		s.wantMove("dead", "COMPLETED 1/1", aSecond)

		if !s.catalog.Tasks("dead")[0].Confined {
			t.Error("the task is not confined")
		}
		s.wantFound(billing, "", "m")
		s.wantFound("orders", "", "m")
	})
}
