package redrive_test

import (
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
)

func depthOf(s *teststack.Neighbors, queue string) consumer.Depth {
	s.T.Helper()
	q, _ := s.Catalog.Look(queue)
	depth, err := s.Server.Console().Depth(s.T.Context(), &q)
	testcheck.Must(s.T, err)
	return depth
}

func TestCopiesReachOnlyTheirOwnQueue(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		teststack.WithNeighbors(t, teststack.Parts{}, suffix, func(t *testing.T, s *teststack.Neighbors) {
			audit := "audit" + suffix
			s.Create(audit, teststack.Sharded(audit, 1))
			s.SubscribeRaw(s.FanOut("events"+suffix, teststack.Settings{"YdbTopic": s.Orders}), audit)
			s.Poison("paid")

			s.MoveOne("")
			s.FailAll(s.Billing)
			s.MoveOne(s.Billing)
			s.FailAll(s.Billing)
			s.WantEdit(s.Dead, "redrive?all=true", admin.EditResult{Matched: 1, Changed: 1})
			s.WantBodies(s.Billing, "paid")
			s.Replay(s.Billing, "all=true", 1)
			s.WantBodies(s.Billing, "paid")

			s.WantBodies(s.Orders)
			s.WantBodies(audit, "paid")
			s.WantFound(s.Orders, "state=deleted", "paid")
			if lines := s.TaskLog.Lines("other consumers"); len(lines) > 0 {
				t.Errorf("the tasks have logged %q", lines)
			}
		})
	}
}

func TestOtherMovesReachEveryQueue(t *testing.T) {
	t.Parallel()
	teststack.WithNeighbors(t, teststack.Parts{}, "", func(_ *testing.T, s *teststack.Neighbors) {
		s.Poison("paid")
		s.MoveOne(s.Orders)
		s.SendGrouped(s.Dead, "new")
		s.MoveOne(s.Billing)
		s.Replay(s.Orders, "all=true&to="+s.Billing, 1)

		s.WantFound(s.Orders, "", "paid", "new", "paid")
		s.WantFound(s.Billing, "", "paid", "new", "paid")
	})
}

func TestCopiesToAllQueues(t *testing.T) {
	t.Parallel()
	p := teststack.Parts{Consumer: func(o *consumer.Options) { o.CopiesToAllQueues = true }}
	teststack.WithNeighbors(t, p, "", func(_ *testing.T, s *teststack.Neighbors) {
		s.Poison("paid")
		s.WantRedriveWarnings("", "also reach the queue orders.")
		s.MoveOne("")
		s.WantBodies(s.Billing, "paid")
		s.Replay(s.Billing, "all=true", 1)

		s.WantBodies(s.Orders, "paid", "paid")
	})
}

func TestYoungerAndRecreatedQueuesGetTheCopy(t *testing.T) {
	t.Parallel()
	teststack.WithNeighbors(t, teststack.Parts{}, "", func(_ *testing.T, s *teststack.Neighbors) {
		const younger = "orders@v2"
		s.Poison("old")
		s.Call("DeleteQueue", object{"QueueUrl": s.Billing})
		s.CreateBilling()
		s.Create(younger, nil)
		s.SendGrouped(s.Orders, "new")
		for _, queue := range []string{s.Orders, s.Billing, younger} {
			s.Drain(queue)
		}

		s.MoveOne("")
		s.WantBodies(s.Billing, "old")
		s.WantBodies(younger, "old")
		s.WantBodies(s.Orders)

		s.Replay(s.Orders, "all=true", 2)
		s.WantBodies(younger, "old")
	})
}

func TestCopyInDoubtReachesEveryQueue(t *testing.T) {
	t.Parallel()
	teststack.WithNeighbors(t, teststack.Parts{}, "", func(_ *testing.T, s *teststack.Neighbors) {
		s.Poison("paid")
		s.MoveOne("")
		s.WantBodies(s.Billing, "paid")

		mirrored := codec.Record{Codec: codec.Raw, Data: []byte("mirrored")}
		for _, stored := range s.Read(teststack.OrdersTopic, 0)[1].Metadata {
			mirrored.Metadata = append(mirrored.Metadata, codec.Item{Key: stored.GetKey(), Value: stored.GetValue()})
		}
		full := teststack.TextRecord("full", "k", strings.Repeat("x", 4090))
		s.Write(teststack.OrdersTopic, 0, "program", mirrored, full)
		s.Drain(s.Billing)
		s.Replay(s.Billing, "contains=full", 1)

		s.WantBodies(s.Billing, "full")
		s.WantFound(s.Orders, "", "mirrored", "full", "full")
	})
}

func TestClosedQueueNeitherCountsNorListsCopies(t *testing.T) {
	t.Parallel()
	teststack.WithNeighbors(t, teststack.Parts{}, "", func(t *testing.T, s *teststack.Neighbors) {
		s.SendGrouped(s.Orders, "paid")

		// The first count reads the journal, and the second one only the new records.
		for i := range 2 {
			s.FailAll(s.Billing)
			s.MoveOne("")
			s.WantFound(s.Orders, "", "paid")
			if got := depthOf(s, s.Orders).Counts; got != (consumer.Counts{Visible: 1}) {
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
	p := teststack.Parts{Consumer: func(o *consumer.Options) {
		o.IdleAfter = time.Minute
		o.ReadQuota = readQuota
	}}

	teststack.WithNeighbors(t, p, "", func(t *testing.T, s *teststack.Neighbors) {
		s.Write(teststack.OrdersTopic, 0, "program", teststack.Numbered(0, count, size)...)
		s.Drain(s.Orders)
		s.Drain(s.Billing)
		testcheck.Elapse(3 * time.Minute)
		s.Replay(s.Billing, "all=true", int64(count))

		// New settings void the summary that the queue has left.
		_, err := s.Catalog.SetAttributes(t.Context(), s.Orders, teststack.Settings{"DelaySeconds": "1"})
		testcheck.Must(t, err)
		if got := depthOf(s, s.Orders); got.Visible != unread || got.Oldest.IsZero() {
			t.Errorf("the depth is %+v, want %d unread copies and an age", got, unread)
		}

		s.WantBodies(s.Orders)
		if got := depthOf(s, s.Orders).Counts; got != (consumer.Counts{}) {
			t.Errorf("the open queue counts %+v", got)
		}
	})
}

func TestConfinedTaskSparesTheOtherQueues(t *testing.T) {
	t.Parallel()
	teststack.RunningTasks(t, teststack.WithPolicies(t, "enforce"), new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
		const billing = "orders@billing"
		s.Store("dead", teststack.StatementOf("Allow", teststack.Guest, "sqs:*"))
		s.Store("orders")
		s.Store(billing, teststack.StatementOf("Allow", teststack.Guest, "sqs:*"))
		s.WantAs("ADMIN", "SetQueueAttributes", teststack.ChangeOf(billing, teststack.RedriveTo("dead")), "200")
		s.WantAs("ADMIN", "SendMessage", teststack.SendTo("orders"), "200")
		s.WantEdit(billing, "redrive?all=true&to=dead", admin.EditResult{Matched: 1, Changed: 1})

		// The copy can still reach other consumers, so the rights on its own queue are not enough.
		task := object{"SourceArn": teststack.QueuePrefix + "dead"}
		s.WantAs("GUEST", "StartMessageMoveTask", task, "403")
		s.WantAs("ADMIN", "StartMessageMoveTask", task, "200")
		s.WantMove("dead", "COMPLETED 1/1", teststack.ASecond)

		if !s.Catalog.Tasks("dead")[0].Confined {
			t.Error("the task is not confined")
		}
		s.WantFound(billing, "", "m")
		s.WantFound("orders", "", "m")
	})
}
