package mixed_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// A Topic API writer sets neither a key nor a producer ID. The copies go to a queue with several partitions.
func TestCopiesKeepTheDefaultGroup(t *testing.T) {
	t.Parallel()
	const count = 40 // more than two runs of messages that share a producer
	routes := map[string]func(s *teststack.Stack, write func()){
		"dead letter": func(s *teststack.Stack, write func()) {
			write()
			s.FailAll("source.fifo")
		},
		"move task": func(s *teststack.Stack, write func()) {
			write()
			s.CreateQueue("jobs.fifo", teststack.Sharded("jobs.fifo", 1, "RedrivePolicy", teststack.RedrivePolicy("source.fifo", 1)))
			s.CreateQueue("other.fifo", teststack.Sharded("other.fifo", 1))
			s.Call("SetQueueAttributes", teststack.SetAttributesParams("source.fifo", teststack.RedriveTo("other.fifo")))
			s.StartMove("source.fifo", "target.fifo", 0)
		},
		"replay": func(s *teststack.Stack, write func()) {
			write()
			s.Drain("source.fifo")
			s.AdminCall(http.MethodPost, "source.fifo/replays?all=true&to=target.fifo", new(admin.Replay))
		},
		"SNS": func(s *teststack.Stack, write func()) {
			s.SubscribeRaw(s.CreateSNSTopic("feed.fifo", teststack.Attributes{"YdbTopic": "source.fifo"}), "target.fifo")
			write()
		},
	}
	for name, route := range routes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.RunWithTasks(t, teststack.Options{}, new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
				s.CreateQueue("target.fifo", teststack.Sharded("target.fifo", 1, "YdbMinActivePartitions", "4"))
				s.CreateQueue("source.fifo", teststack.Sharded("source.fifo", 1, "RedrivePolicy", teststack.RedrivePolicy("target.fifo", 1)))
				bodies := teststack.Numbers(0, count)
				route(s, func() {
					for _, body := range bodies {
						s.WriteRecords("/local/source.fifo", 0, "", teststack.TextRecord(body))
					}
				})
				testcheck.Elapse(5 * time.Second)

				s.WantFound("target.fifo", "group="+codec.NoProducerGroup, bodies...)
				if got := s.Drain("target.fifo"); !slices.Equal(got, bodies) {
					t.Errorf("the copies arrive as %q, want their original order", got)
				}
			})
		})
	}
}

func TestCopyWaitsForTheRestOfTheDefaultGroup(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		q := s.CreateQueue("q.fifo", object{"FifoQueue": "true"})
		original := teststack.TextRecord("original")
		s.WriteRecords("/local/q.fifo", 0, "", original)
		s.WriteRecords("/local/q.fifo", 0, "lane", codec.Redriven(original, "id"))

		for _, want := range []int{1, 0} {
			if got := s.Receive(q, object{"MaxNumberOfMessages": 1, "WaitTimeSeconds": 1}); len(got) != want {
				t.Errorf("received %d messages, want %d", len(got), want)
			}
		}
	})
}
