package sqs_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const moveRoundTrip = 20 * time.Millisecond

// withDistantTasks runs a gateway with move tasks, whose topic server is a round trip away.
func withDistantTasks(t *testing.T, writeQuota bool, test func(t *testing.T, s *teststack.Stack)) {
	opts := teststack.Options{Server: func(o *topicd.Options) {
		o.Latency = moveRoundTrip
		o.EnforceQuota = writeQuota
	}}
	teststack.RunWithTasks(t, opts, new(testcheck.Log), test)
}

func sleepRoundTrip() { testcheck.Sleep(moveRoundTrip) }

// storeBacklog writes records to a partition in requests of at most 1 MiB.
func storeBacklog(s *teststack.Stack, queue string, partition int64, records []codec.Record) {
	for part := range slices.Chunk(records, max(1, 1<<20/len(records[0].Data))) {
		s.WriteRecords("/local/"+queue, partition, "", part...)
	}
}

func TestMoveTaskMovesFortyMessagesPerRoundTrip(t *testing.T) {
	t.Parallel()
	const count = 3000
	for _, suffix := range []string{"", ".fifo"} {
		for _, split := range []bool{false, true} {
			withDistantTasks(t, false, func(t *testing.T, s *teststack.Stack) {
				jobs, dead := s.CreateWithDeadLetters(suffix, 1)
				groups := strings.Split("abcdefghij", "")
				for i := range count / len(groups) {
					if split && i == 100 {
						testcheck.Must(t, s.Control.Split("/local/"+dead, 0))
					}
					entries := teststack.BatchEntries(fmt.Sprintf("%03d-", i), groups...)
					for _, e := range entries {
						if suffix == "" {
							delete(e, "MessageDeduplicationId")
						}
					}
					s.Call("SendMessageBatch", object{"QueueUrl": dead, "Entries": entries})
				}

				began := time.Now()
				s.StartMove(dead, jobs, 0)
				s.WantMove(dead, "COMPLETED 3000/3000", sleepRoundTrip)
				perRoundTrip := count / int(time.Since(began)/moveRoundTrip)
				t.Logf("%s, split %v: %d messages per round trip", dead, split, perRoundTrip)
				if perRoundTrip < 40 {
					t.Error("want at least 40")
				}

				stored := s.ReadRecords("/local/"+jobs, 0)
				if len(stored) != count {
					t.Errorf("the destination has %d messages, want %d", len(stored), count)
				}
				last := map[string]string{}
				for _, m := range stored {
					batch, group, _ := strings.Cut(string(m.Data), "-")
					if suffix != "" && batch <= last[group] {
						t.Fatalf("%s follows batch %s of its group", m.Data, last[group])
					}
					last[group] = batch
				}
			})
		}
	}
}

// The moves that have begun outlast a cancellation, so their number decides how soon it takes effect.
func TestMoveTaskBeginsFewLargeMoves(t *testing.T) {
	t.Parallel()
	for _, small := range []int{0, 200} {
		withDistantTasks(t, false, func(_ *testing.T, s *teststack.Stack) {
			jobs, dead := s.CreateWithDeadLetters("", 1, "YdbMinActivePartitions", "2")
			storeBacklog(s, dead, 0, slices.Concat(teststack.NumberedRecords(0, small, 10), teststack.NumberedRecords(0, 300, 8<<10)))
			storeBacklog(s, dead, 1, teststack.NumberedRecords(0, 100, 8<<10))

			release := s.Control.HoldAcks("/local/" + jobs)
			handle := s.StartMove(dead, jobs, 0)
			teststack.SleepSecond()
			s.Call("CancelMessageMoveTask", object{"TaskHandle": handle})
			release()

			s.WantMove(dead, fmt.Sprintf("CANCELLED %d/%d", small+100, small+400), sleepRoundTrip)
			s.WantVisible(jobs, small+100)
		})
	}
}

func TestMoveTaskLeavesRoomForSenders(t *testing.T) {
	t.Parallel()
	for size, allowed := range map[int]time.Duration{200: 5 * moveRoundTrip, 1 << 10: 5 * moveRoundTrip, 10 << 10: time.Second} {
		withDistantTasks(t, true, func(t *testing.T, s *teststack.Stack) {
			jobs, dead := s.CreateWithDeadLetters("", 1)
			storeBacklog(s, dead, 0, teststack.NumberedRecords(0, 3<<20/size, size))
			s.Send(jobs, "first")

			s.StartMove(dead, jobs, 0)
			var slowest time.Duration
			for end := time.Now().Add(time.Minute); s.Catalog.Tasks(dead)[0].Status.Active() && time.Now().Before(end); {
				began := time.Now()
				s.Send(jobs, "ordinary")
				slowest = max(slowest, time.Since(began))
			}

			t.Logf("beside messages of %d bytes, the slowest send took %v", size, slowest)
			if status := s.Catalog.Tasks(dead)[0].Status; status != catalog.TaskCompleted || slowest > allowed {
				t.Errorf("the task is %s, and the slowest send took %v; want at most %v", status, slowest, allowed)
			}
		})
	}
}
