package sqs_test

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker/movetask"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// The writer cannot learn what its target has stored before a split, because one kind of call after the other fails.
func TestTransferInDoubtOutlastsOutages(t *testing.T) {
	t.Parallel()
	const path = "/local/" + transferTarget
	for _, tr := range transfers {
		t.Run(tr.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log)})
				s := f.StartWithTasks("a").Stack
				s.CreateQueue(transferTarget, teststack.Sharded(transferTarget, 1))

				mend := f.Control.Intercept(teststack.DropAcks(path))
				proceed := tr.begin(s)
				awaitStored := func(count int) {
					testcheck.Eventually(t, 2*time.Minute, "the target stores the messages", func() bool {
						proceed(s)
						teststack.SleepSecond()
						return len(f.StoredBodies(path)) >= count
					})
				}
				awaitStored(1)

				for i, method := range []string{"", "StreamRead"} {
					next := f.Control.Intercept(teststack.FailCalls(method, path))
					mend()
					mend = next
					if i == 0 {
						testcheck.Must(t, f.Control.Split(path, 0))
					}
					testcheck.Elapse(35 * time.Second) // longer than an attempt
				}
				mend()

				want := transferBodies()
				awaitStored(len(want))
				testcheck.Elapse(5 * time.Second)
				wantSameGroups(t, f.StoredBodies(path), want)
				wantGroupsInTheirPartition(s, path, 1)
				wantGroupsInTheirPartition(s, path, 2)
			})
		})
	}
}

// wantSameGroups compares the bodies of a transfer. Only those of one group must be in order.
func wantSameGroups(t *testing.T, got, want []string) {
	t.Helper()
	byGroup := func(a, b string) int { return strings.Compare(groupOfBody(a), groupOfBody(b)) }
	slices.SortStableFunc(got, byGroup)
	slices.SortStableFunc(want, byGroup)
	if !slices.Equal(got, want) {
		t.Errorf("the target has %q, want %q", got, want)
	}
}

func TestReplaySendsItsPreviewDespiteFailedReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
		s := f.All[0]
		jobs, dead := s.CreateWithDeadLetters("", 1)
		s.SendGrouped(dead, "a1")
		s.DrainNow(dead)
		s.SendGrouped(dead, "a2")
		later := s.Receive(dead, nil)[0]
		s.SendGrouped(dead, "a3")
		s.DrainNow(dead)

		query := "all=true&to=" + jobs
		preview := s.PreviewReplay(dead, query)
		s.Call("DeleteMessage", object{"QueueUrl": dead, "ReceiptHandle": later["ReceiptHandle"]})
		testcheck.Elapse(30 * time.Second)
		defer f.Control.Intercept(teststack.FailEachReadInTurn("/local/" + dead))()
		s.AdminCall(http.MethodPost, dead+"/replays?"+query+"&plan="+url.QueryEscape(preview.Plan), new(admin.Replay))

		s.WantMove(dead, "COMPLETED 2/2", teststack.SleepSecond)
		f.WantStored(jobs, "a1", "a3")
	})
}

// The gateway that takes a transfer over must find what its target has stored, even without the sequence numbers.
func TestTransferInDoubtSurvivesAFailover(t *testing.T) {
	t.Parallel()
	for _, begin := range []func(*teststack.Stack) func(*teststack.Stack){beginReplay, beginDeliveries} {
		synctest.Test(t, func(t *testing.T) {
			splitFailover{shards: 1, forgets: true}.run(t, transfer{begin: begin})
		})
	}
}

func TestDeduplicationDropsNoReplay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
		s := f.All[0]
		jobs, dead := s.CreateWithDeadLetters(".fifo", 1)
		s.SendGrouped(dead, "a1", "a2", "a3")
		s.DrainNow(dead)
		defer f.Control.Intercept(teststack.FailEachReadInTurn("/local/" + dead))()

		for range 2 {
			s.AdminCall(http.MethodPost, dead+"/replays?all=true&rate=1&to="+jobs, new(admin.Replay))
			s.WantMove(dead, "COMPLETED 3/3", func() {
				if task := s.Catalog.Tasks(dead)[0]; task.Moved == 1 && task.Cursor == "" {
					t.Error("the next owner would begin the replay again")
				}
				teststack.SleepSecond()
			})
			s.WantDrained(jobs, "a1", "a2", "a3")
		}
	})
}

// wantGroupsInTheirPartition checks the messages that a transfer has written to a partition.
func wantGroupsInTheirPartition(s *teststack.Stack, path string, id int64) {
	s.T.Helper()
	s.Pool.Forget(path) // The cached map may be from before a split.
	layout, err := s.Pool.Map(s.T.Context(), path)
	testcheck.Must(s.T, err)
	for _, m := range s.ReadRecords(path, id) {
		if want, _ := layout.ForGroup(groupOfBody(string(m.Data))); want != id {
			s.T.Errorf("%s is in partition %d, want %d", m.Data, id, want)
		}
	}
}

// openReplay deletes the message a1 from a new queue q, and returns the rounds that replay it.
func openReplay(s *teststack.Stack, to string) movetask.Rounds {
	s.SendGrouped(s.CreateQueue("q", nil), "a1")
	s.DrainNow("q")
	s.CreateQueue(to, nil)
	task, err := s.Catalog.StartTask(s.T.Context(), catalog.Task{ID: "r", Source: "q", Destination: to, Replay: "state=deleted", Owner: "test"})
	testcheck.Must(s.T, err)
	return s.Server.Mover().OpenReplay(task, false)
}

func TestReplayRepeatsEachRoundThatFails(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		rounds := openReplay(s, "to")
		defer rounds.Close()

		// The first round makes the plan, and the second one writes the copy.
		for _, fault := range []func(topicd.Passing) topicd.Fault{teststack.FailCalls("Describe", "/local/q"), teststack.DropAcks("/local/to")} {
			mend := s.Control.Intercept(fault)
			time.AfterFunc(time.Second/2, func() { s.Control.ForgetProducers("/local/to", 0) })
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, _, err := rounds.Next(ctx, 10)
			cancel()
			mend()
			if err == nil {
				t.Fatal("a round has succeeded despite its fault")
			}

			testcheck.Elapse(time.Second)
			_, _, err = rounds.Next(t.Context(), 10)
			testcheck.Must(t, err)
		}
		s.WantDrained("to", "a1")
	})
}

func TestReplayDoesNotCopyItsOwnCopies(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		rounds := openReplay(s, "q")
		defer rounds.Close()

		for _, want := range [][]string{nil, {"a1"}, nil} { // The first round makes the plan.
			_, _, err := rounds.Next(t.Context(), 10)
			testcheck.Must(t, err)
			s.WantDrained("q", want...)
		}
	})
}

func TestMoveTaskCountsAMessageThatWasRejected(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.SendGrouped(s.CreateQueue("q", nil), "a1")
		if moved, err := s.MoveRound("q", "", 1); moved != 0 || err == nil {
			t.Fatalf("moved %d messages without a source, %v", moved, err)
		}

		if _, toMove, err := s.Server.Mover().EndOffsets(t.Context(), "q"); err != nil || toMove != 1 {
			t.Errorf("%d messages are to be moved, %v; want 1", toMove, err)
		}
	})
}
