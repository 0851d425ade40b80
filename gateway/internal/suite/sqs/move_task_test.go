package sqs_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

func TestMoveTaskLeavesItsOwnReturns(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		synctest.Test(t, func(t *testing.T) {
			f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
			s := f.All[0]
			jobs, dead := s.CreateWithDeadLetters(suffix, 1)
			s.SendGrouped(dead, "a1", "a2", "a3", "b1")

			s.StartMove(dead, jobs, 1)
			s.WantMove(dead, "COMPLETED 4/4", func() { s.FailAll(jobs) })

			f.WantStored(jobs, "a1", "a2", "a3", "b1")
			s.WantVisible(dead, 4)
		})
	}
}

func TestMoveTaskKeepsItsEndsThroughSplitsAndAFailover(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		synctest.Test(t, func(t *testing.T) {
			f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a", "b")
			doomed, s := f.All[0], f.All[1]
			jobs, dead := s.CreateWithDeadLetters(suffix, 2)
			s.SendGrouped(dead, "a1", "b1", "c1", "d1")
			testcheck.Must(t, f.Control.Split("/local/"+dead, 0))
			s.SendGrouped(dead, "a2", "b2", "c2", "d2")

			doomed.StartMove(dead, jobs, 1)
			teststack.SleepSecond()
			testcheck.Must(t, f.Control.Split("/local/"+dead, 1))
			s.SendGrouped(dead, "a3", "b3", "c3", "d3")
			teststack.SleepSecond()
			doomed.YDBLink.Cut()
			defer doomed.YDBLink.Mend()
			f.Kill(doomed)
			s.WantMove(dead, "COMPLETED 8/8", teststack.SleepSecond)

			if suffix != "" {
				f.WantStored(jobs, "a1", "a2", "b1", "b2", "c1", "c2", "d1", "d2")
			}
			got := f.StoredBodies("/local/" + jobs)
			slices.Sort(got)
			if fmt.Sprint(got) != "[a1 a2 b1 b2 c1 c2 d1 d2]" {
				t.Errorf("moved %q", got)
			}
			s.WantVisible(dead, 4)
		})
	}
}

// Such a task has no end offsets.
func TestMoveTaskOfAnEarlierReleaseEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{})
		s := f.StartWithTasks("a")
		jobs, dead := s.CreateWithDeadLetters("", 1)
		s.SendGrouped(dead, "a1", "a2", "a3")
		task, err := s.Catalog.StartTask(t.Context(), catalog.Task{
			ID: "old", Source: dead, Destination: jobs, Rate: 1, ToMove: 3, Owner: "gone", Started: time.Now().UnixMilli(),
		})
		testcheck.Must(t, err)
		_, err = s.Catalog.ReportTask(t.Context(), task, catalog.Progress{Status: catalog.TaskRunning, Moved: 20, Owner: "gone"})
		testcheck.Must(t, err)

		s.WantMove(dead, "COMPLETED 23/23", func() { s.FailAll(jobs) })
		f.WantStored(jobs, "a1", "a2", "a3")
	})
}

func TestMoveTaskWaitsForBlockedAndDelayedMessages(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		suffix, delay string
		cancel        bool
		after10s, end string
	}{
		"in flight":          {"", "0", false, "COMPLETED 2/2", "COMPLETED 2/2"},
		"blocked":            {".fifo", "0", false, "RUNNING 1/2", "COMPLETED 3/3"},
		"blocked, cancelled": {".fifo", "0", true, "RUNNING 1/2", "CANCELLED 1/2"},
		"delayed":            {"", "15", false, "RUNNING 0/3", "COMPLETED 3/3"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a").All[0]
				jobs, dead := s.CreateWithDeadLetters(tt.suffix, 1, "DelaySeconds", tt.delay)
				s.SendGrouped(dead, "a1")
				s.Receive(dead, object{"VisibilityTimeout": 15, "WaitTimeSeconds": 1})
				s.SendGrouped(dead, "a2", "b1")

				handle := s.StartMove(dead, jobs, 0)
				testcheck.Sleep(10 * time.Second)
				if got := s.MoveState(dead); got != tt.after10s {
					t.Errorf("after 10 s the task is %s, want %s", got, tt.after10s)
				}
				if tt.cancel {
					s.Call("CancelMessageMoveTask", object{"TaskHandle": handle})
				}
				s.WantMove(dead, tt.end, teststack.SleepSecond)
			})
		})
	}
}

func TestMoveTaskKeepsAGroupBehindARejectedMessage(t *testing.T) {
	t.Parallel()
	for _, rate := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
			s := f.All[0]
			jobs, dead := s.CreateWithDeadLetters(".fifo", 1)
			s.LimitCodecs("/local/"+jobs, codec.Raw)
			s.SendGrouped(dead, "a1", "a2!", "b1", "a3", "b2")

			s.StartMove(dead, jobs, rate)
			s.WantMove(dead, "FAILED 3/5", teststack.SleepSecond)

			f.WantStored(jobs, "a1", "b1", "b2")
			if left := s.DrainNow(dead); fmt.Sprint(left) != "[a2! a3]" {
				t.Errorf("the source has %q", left)
			}
		})
	}
}

func TestMoveTaskAwaitsDelayedMessagesAfterARejection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
		s := f.All[0]
		jobs, dead := s.CreateWithDeadLetters("", 1)
		s.LimitCodecs("/local/"+jobs, codec.Raw)
		s.SendGrouped(dead, "a1", "a2!")
		s.Call("SendMessage", object{"QueueUrl": dead, "MessageBody": "late", "DelaySeconds": 45})

		s.StartMove(dead, jobs, 0)
		s.WantMove(dead, "FAILED 2/3", teststack.SleepSecond)
		f.WantStored(jobs, "a1", "late")
	})
}

func TestMoveTaskKeepsAGroupBehindAMessageWithoutASource(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a").All[0]
		jobs, dead := s.CreateWithDeadLetters(".fifo", 1)
		s.SendGrouped(dead, "a1")
		s.SendGrouped(jobs, "a2", "b1", "a3", "b2")
		s.FailAll(jobs)

		s.StartMove(dead, "", 0)
		s.WantMove(dead, "FAILED 2/5", teststack.SleepSecond)

		if moved, left := s.DrainNow(jobs), s.DrainNow(dead); fmt.Sprint(moved, left) != "[b1 b2] [a1 a2 a3]" {
			t.Errorf("moved %q and left %q", moved, left)
		}
	})
}

func TestRedriveKeepsAGroupBehindARejectedMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
		s := f.All[0]
		jobs, dead := s.CreateWithDeadLetters(".fifo", 1)
		s.LimitCodecs("/local/"+jobs, codec.Raw)
		s.SendGrouped(dead, "a1", "a2!", "b1", "a3")
		testcheck.Must(t, f.Control.Split("/local/"+dead, 0))
		s.SendGrouped(dead, "a4", "b2")

		w := s.AdminDo(admin.Options{}, http.MethodPost, dead+"/messages/redrive?all=true&to="+jobs)
		var failure admin.Failure
		testcheck.Must(t, json.Unmarshal(w.Body.Bytes(), &failure))
		if w.Code != http.StatusConflict || failure.Changed != 3 || failure.Result == nil {
			t.Fatalf("status %d: %s", w.Code, w.Body)
		}
		if r := failure.Result; r.Changed != 3 || r.Rejected != 1 || r.InFlight+r.Blocked != 3 || r.SkippedGroups == "" {
			t.Errorf("the result is %+v", r)
		}
		f.WantStored(jobs, "a1", "b1", "b2")
	})
}

func TestRedriveLeavesItsOwnReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
		s := f.All[0]
		jobs, dead := s.CreateWithDeadLetters("", 1)
		s.SendGrouped(dead, "a1", "a2", "a3")

		// The limit only ends a change that would not end by itself.
		change := admin.Change{Walk: admin.Walk{Limit: 10}, Action: operator.Redrive, To: jobs, All: true, Unconfirmed: true}
		s.WantChange(dead, change, func() { s.FailAll(jobs) }, admin.Tally{Changed: 3})
		f.WantStored(jobs, "a1", "a2", "a3")
	})
}

func TestFailedReplayCountsWhatItHasSent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
		s := f.All[0]
		jobs, dead := s.CreateWithDeadLetters(".fifo", 1)
		s.LimitCodecs("/local/"+jobs, codec.Raw)
		s.SendGrouped(dead, "a1", "a2!", "a3", "b1", "c1", "d1")
		s.DrainNow(dead)

		s.AdminCall(http.MethodPost, dead+"/replays?all=true&to="+jobs, new(admin.Replay))
		r := s.AwaitReplay(dead)

		stored := f.StoredBodies("/local/" + jobs)
		if r.Status != "FAILED" || r.Sent != int64(len(stored)) || !slices.Contains(stored, "a1") {
			t.Errorf("the replay is %+v, and has sent %q", r, stored)
		}
	})
}

// Each source has its own task, with its own rate and destination, and its messages are spread unevenly over two shards.
func TestConcurrentMoveTasksKeepToTheirQueues(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
		s := f.All[0]
		slowJobs, slow := s.CreateWithDeadLetters("-slow", 2)
		fastJobs, fast := s.CreateWithDeadLetters("-fast.fifo", 2)
		s.SendGrouped(slow, "a1", "a2", "a3", "a4", "a5", "a6", "b1", "b2")
		s.SendGrouped(fast, "c1", "e1", "e2")

		s.StartMove(slow, slowJobs, 1)
		s.StartMove(fast, fastJobs, 0)
		s.WantMove(fast, "COMPLETED 3/3", teststack.SleepSecond)
		if got := s.MoveState(slow); !strings.HasPrefix(got, "RUNNING") {
			t.Errorf("the slow task is %s, want it to be running", got)
		}
		s.WantMove(slow, "COMPLETED 8/8", teststack.SleepSecond)

		f.WantStored(slowJobs, "a1", "a2", "a3", "a4", "a5", "a6", "b1", "b2")
		f.WantStored(fastJobs, "c1", "e1", "e2")
	})
}

func TestEachDeadLetterReturnsToItsOwnSource(t *testing.T) {
	t.Parallel()
	for name, redrive := range map[string]func(s *teststack.FleetMember){
		"move task": func(s *teststack.FleetMember) {
			s.StartMove("dead", "", 0)
			s.WantMove("dead", "COMPLETED 5/5", teststack.SleepSecond)
		},
		"admin API": func(s *teststack.FleetMember) {
			s.AdminCall(http.MethodPost, "dead/messages/redrive?all=true", new(admin.EditResult))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
				s := f.All[0]
				jobs, dead := s.CreateWithDeadLetters("", 2)
				s.CreateQueue("mails", object{"RedrivePolicy": teststack.RedrivePolicy(dead, 1)})
				for _, m := range []struct{ queue, body string }{{jobs, "a1"}, {"mails", "a2"}, {"mails", "b1"}, {jobs, "b2"}, {jobs, "a3"}} {
					s.SendGrouped(m.queue, m.body)
					s.FailAll(m.queue)
				}

				redrive(s)

				for queue, want := range map[string][]string{jobs: {"a1", "a3", "b2"}, "mails": {"a2", "b1"}} {
					if got := slices.Sorted(slices.Values(s.DrainNow(queue))); !slices.Equal(got, want) {
						t.Errorf("%s has %v, want %v", queue, got, want)
					}
				}
			})
		})
	}
}
