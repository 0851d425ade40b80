package sqs_test

import (
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

func depthOf(s *neighbors, queue string) consumer.Depth {
	s.T.Helper()
	q, _ := s.Catalog.Cached(queue)
	depth, err := s.Server.Console().Depth(s.T.Context(), &q)
	testcheck.Must(s.T, err)
	return depth
}

func TestCopiesReachOnlyTheirOwnQueue(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		withNeighbors(t, teststack.Options{}, suffix, func(t *testing.T, s *neighbors) {
			audit := "audit" + suffix
			s.CreateQueue(audit, teststack.Sharded(audit, 1))
			s.SubscribeRaw(s.CreateSNSTopic("events"+suffix, teststack.Attributes{"YdbTopic": s.orders}), audit)
			s.poison("paid")

			s.moveOne("")
			s.FailAll(s.billing)
			s.moveOne(s.billing)
			s.FailAll(s.billing)
			s.WantEdit(s.dead, "redrive?all=true", admin.EditResult{Matched: 1, Changed: 1})
			s.WantDrained(s.billing, "paid")
			s.replay(s.billing, "all=true", 1)
			s.WantDrained(s.billing, "paid")

			s.WantDrained(s.orders)
			s.WantDrained(audit, "paid")
			s.WantFound(s.orders, "state=deleted", "paid")
			if lines := s.taskLog.Lines("other consumers"); len(lines) > 0 {
				t.Errorf("the tasks have logged %q", lines)
			}
		})
	}
}

func TestOtherMovesReachEveryQueue(t *testing.T) {
	t.Parallel()
	withNeighbors(t, teststack.Options{}, "", func(_ *testing.T, s *neighbors) {
		s.poison("paid")
		s.moveOne(s.orders)
		s.SendGrouped(s.dead, "new")
		s.moveOne(s.billing)
		s.replay(s.orders, "all=true&to="+s.billing, 1)

		s.WantFound(s.orders, "", "paid", "new", "paid")
		s.WantFound(s.billing, "", "paid", "new", "paid")
	})
}

func TestCopiesToAllQueues(t *testing.T) {
	t.Parallel()
	p := teststack.Options{Consumer: func(o *consumer.Options) { o.CopiesToAllQueues = true }}
	withNeighbors(t, p, "", func(_ *testing.T, s *neighbors) {
		s.poison("paid")
		s.wantRedriveWarnings("", "also reach the queue orders.")
		s.moveOne("")
		s.WantDrained(s.billing, "paid")
		s.replay(s.billing, "all=true", 1)

		s.WantDrained(s.orders, "paid", "paid")
	})
}

func TestYoungerAndRecreatedQueuesGetTheCopy(t *testing.T) {
	t.Parallel()
	withNeighbors(t, teststack.Options{}, "", func(_ *testing.T, s *neighbors) {
		const younger = "orders@v2"
		s.poison("old")
		s.Call("DeleteQueue", object{"QueueUrl": s.billing})
		s.createBilling()
		s.CreateQueue(younger, nil)
		s.SendGrouped(s.orders, "new")
		for _, queue := range []string{s.orders, s.billing, younger} {
			s.Drain(queue)
		}

		s.moveOne("")
		s.WantDrained(s.billing, "old")
		s.WantDrained(younger, "old")
		s.WantDrained(s.orders)

		s.replay(s.orders, "all=true", 2)
		s.WantDrained(younger, "old")
	})
}

func TestCopyInDoubtReachesEveryQueue(t *testing.T) {
	t.Parallel()
	withNeighbors(t, teststack.Options{}, "", func(_ *testing.T, s *neighbors) {
		s.poison("paid")
		s.moveOne("")
		s.WantDrained(s.billing, "paid")

		mirrored := codec.Record{Codec: codec.Raw, Data: []byte("mirrored")}
		for _, stored := range s.ReadRecords("/local/orders", 0)[1].Metadata {
			mirrored.Metadata = append(mirrored.Metadata, codec.Item{Key: stored.GetKey(), Value: stored.GetValue()})
		}
		full := teststack.TextRecord("full", "k", strings.Repeat("x", 4090))
		s.WriteRecords("/local/orders", 0, "program", mirrored, full)
		s.Drain(s.billing)
		s.replay(s.billing, "contains=full", 1)

		s.WantDrained(s.billing, "full")
		s.WantFound(s.orders, "", "mirrored", "full", "full")
	})
}

func TestClosedQueueNeitherCountsNorListsCopies(t *testing.T) {
	t.Parallel()
	withNeighbors(t, teststack.Options{}, "", func(t *testing.T, s *neighbors) {
		s.SendGrouped(s.orders, "paid")

		// The first count reads the journal, and the second one only the new records.
		for i := range 2 {
			s.FailAll(s.billing)
			s.moveOne("")
			s.WantFound(s.orders, "", "paid")
			if got := depthOf(s, s.orders).Counts; got != (consumer.Counts{Visible: 1}) {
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
	p := teststack.Options{Consumer: func(o *consumer.Options) {
		o.IdleAfter = time.Minute
		o.ReadQuota = readQuota
	}}

	withNeighbors(t, p, "", func(t *testing.T, s *neighbors) {
		s.WriteRecords("/local/orders", 0, "program", teststack.NumberedRecords(0, count, size)...)
		s.Drain(s.orders)
		s.Drain(s.billing)
		testcheck.Elapse(3 * time.Minute)
		s.replay(s.billing, "all=true", int64(count))

		// New settings void the summary that the queue has left.
		_, err := s.Catalog.SetAttributes(t.Context(), s.orders, teststack.Attributes{"DelaySeconds": "1"})
		testcheck.Must(t, err)
		if got := depthOf(s, s.orders); got.Visible != unread || got.Oldest.IsZero() {
			t.Errorf("the depth is %+v, want %d unread copies and an age", got, unread)
		}

		s.WantDrained(s.orders)
		if got := depthOf(s, s.orders).Counts; got != (consumer.Counts{}) {
			t.Errorf("the open queue counts %+v", got)
		}
	})
}

func TestConfinedTaskSparesTheOtherQueues(t *testing.T) {
	t.Parallel()
	teststack.RunWithTasks(t, teststack.WithPolicies(t, "enforce"), new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
		const billing = "orders@billing"
		s.StoreQueue("dead", teststack.Statement("Allow", teststack.GuestPrincipal, "sqs:*"))
		s.StoreQueue("orders")
		s.StoreQueue(billing, teststack.Statement("Allow", teststack.GuestPrincipal, "sqs:*"))
		s.WantAs("ADMIN", "SetQueueAttributes", teststack.SetAttributesParams(billing, teststack.RedriveTo("dead")), "200")
		s.WantAs("ADMIN", "SendMessage", teststack.SendParams("orders"), "200")
		s.WantEdit(billing, "redrive?all=true&to=dead", admin.EditResult{Matched: 1, Changed: 1})

		// The copy can still reach other consumers, so the rights on its own queue are not enough.
		task := object{"SourceArn": teststack.QueueARNPrefix + "dead"}
		s.WantAs("GUEST", "StartMessageMoveTask", task, "403")
		s.WantAs("ADMIN", "StartMessageMoveTask", task, "200")
		s.WantMove("dead", "COMPLETED 1/1", teststack.SleepSecond)

		if !s.Catalog.Tasks("dead")[0].Confined {
			t.Error("the task is not confined")
		}
		s.WantFound(billing, "", "m")
		s.WantFound("orders", "", "m")
	})
}
