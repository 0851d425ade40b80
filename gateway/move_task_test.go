package gateway_test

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
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/members"
)

// createWithDeadLetters creates the queues "jobs" and "dead" with a suffix, and returns their names.
func (s *stack) createWithDeadLetters(suffix string, shards int, more ...string) (jobs, dead string) {
	jobs, dead = "jobs"+suffix, "dead"+suffix
	s.create(dead, sharded(dead, shards, more...))
	s.create(jobs, sharded(jobs, 1, "RedrivePolicy", redrivePolicy(dead, 1)))
	return jobs, dead
}

// sendGrouped sends each body in the group that its first letter names.
func (s *stack) sendGrouped(queue string, bodies ...string) {
	s.t.Helper()
	for _, body := range bodies {
		in := object{"QueueUrl": queue, "MessageBody": body, "MessageGroupId": body[:1]}
		if strings.HasSuffix(body, "!") { // These attributes need the envelope codec.
			in["MessageAttributes"] = object{"a": object{"DataType": "String", "StringValue": strings.Repeat("x", 5000)}}
		}
		s.call("SendMessage", in)
	}
}

// failAll receives the messages of a queue without deleting them, until a poll of a second is empty.
func (s *stack) failAll(queue string) {
	s.t.Helper()
	for range 100 {
		if len(s.messages(queue, object{"VisibilityTimeout": 0, "WaitTimeSeconds": 1})) == 0 {
			return
		}
	}
}

func (s *stack) startMove(source, destination string, rate int) (handle string) {
	s.t.Helper()
	in := object{"SourceArn": queuePrefix + source}
	if destination != "" {
		in["DestinationArn"] = queuePrefix + destination
	}
	if rate > 0 {
		in["MaxNumberOfMessagesPerSecond"] = rate
	}
	return text(s.call("StartMessageMoveTask", in)["TaskHandle"])
}

// moveState describes the latest task of a queue, such as "RUNNING 2/5".
func (s *stack) moveState(source string) string {
	t := s.catalog.Tasks(source)[0]
	return fmt.Sprintf("%s %d/%d", t.Status, t.Moved, t.ToMove)
}

// wantMove calls meanwhile until the latest task of a queue has ended, and compares its moveState.
func (s *stack) wantMove(source, want string, meanwhile func()) {
	s.t.Helper()
	for began := time.Now(); s.catalog.Tasks(source)[0].Status.Active() && time.Since(began) < 2*time.Minute; {
		meanwhile()
	}
	if got := s.moveState(source); got != want {
		s.t.Fatalf("the task is %s, want %s: %s", got, want, s.catalog.Tasks(source)[0].Reason)
	}
}

func aSecond() { testcheck.Sleep(time.Second) }

// wantStored compares the bodies in the topic of a queue. Only those with the same first letter must be in order.
func (f *fleet) wantStored(queue string, want ...string) {
	f.t.Helper()
	got := f.storedBodies("/local/" + queue)
	slices.SortStableFunc(got, func(a, b string) int { return strings.Compare(a[:1], b[:1]) })
	if !slices.Equal(got, want) {
		f.t.Errorf("%s has %q, want %q", queue, got, want)
	}
}

func TestMoveTaskLeavesItsOwnReturns(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		synctest.Test(t, func(t *testing.T) {
			f := newTaskFleet(t, "a")
			s := f.all[0]
			jobs, dead := s.createWithDeadLetters(suffix, 1)
			s.sendGrouped(dead, "a1", "a2", "a3", "b1")

			s.startMove(dead, jobs, 1)
			s.wantMove(dead, "COMPLETED 4/4", func() { s.failAll(jobs) })

			f.wantStored(jobs, "a1", "a2", "a3", "b1")
			s.wantVisible(dead, 4)
		})
	}
}

func TestMoveTaskKeepsItsEndsThroughSplitsAndAFailover(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		synctest.Test(t, func(t *testing.T) {
			f := newTaskFleet(t, "a", "b")
			doomed, s := f.all[0], f.all[1]
			jobs, dead := s.createWithDeadLetters(suffix, 2)
			s.sendGrouped(dead, "a1", "b1", "c1", "d1")
			testcheck.Must(t, f.control.Split("/local/"+dead, 0))
			s.sendGrouped(dead, "a2", "b2", "c2", "d2")

			doomed.startMove(dead, jobs, 1)
			aSecond()
			testcheck.Must(t, f.control.Split("/local/"+dead, 1))
			s.sendGrouped(dead, "a3", "b3", "c3", "d3")
			aSecond()
			doomed.topics.cut()
			defer doomed.topics.mend()
			f.lose(doomed)
			s.wantMove(dead, "COMPLETED 8/8", aSecond)

			if suffix != "" {
				f.wantStored(jobs, "a1", "a2", "b1", "b2", "c1", "c2", "d1", "d2")
			}
			got := f.storedBodies("/local/" + jobs)
			slices.Sort(got)
			if fmt.Sprint(got) != "[a1 a2 b1 b2 c1 c2 d1 d2]" {
				t.Errorf("moved %q", got)
			}
			s.wantVisible(dead, 4)
		})
	}
}

// The level cannot rise while the task runs, so it must end without the latest formats.
func TestMoveTaskOfAnEarlierReleaseEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := (&fleet{t: t, net: newNetwork(), before: func() {}}).open(nil)
		f.protocols = members.Protocols{Min: uint32(format.DefaultGroups), Max: uint32(format.DefaultGroups)}
		s := f.withTasks("a")
		jobs, dead := s.createWithDeadLetters("", 1)
		s.sendGrouped(dead, "a1", "a2", "a3")
		task, err := s.catalog.StartTask(t.Context(), catalog.Task{
			ID: "old", Source: dead, Destination: jobs, Rate: 1, ToMove: 3, Owner: "gone", Started: time.Now().UnixMilli(),
		})
		testcheck.Must(t, err)
		_, err = s.catalog.ReportTask(t.Context(), task, catalog.Progress{Status: catalog.TaskRunning, Moved: 20, Owner: "gone"})
		testcheck.Must(t, err)

		s.wantMove(dead, "COMPLETED 23/23", func() { s.failAll(jobs) })
		f.wantStored(jobs, "a1", "a2", "a3")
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
				s := newTaskFleet(t, "a").all[0]
				jobs, dead := s.createWithDeadLetters(tt.suffix, 1, "DelaySeconds", tt.delay)
				s.sendGrouped(dead, "a1")
				s.messages(dead, object{"VisibilityTimeout": 15, "WaitTimeSeconds": 1})
				s.sendGrouped(dead, "a2", "b1")

				handle := s.startMove(dead, jobs, 0)
				testcheck.Sleep(10 * time.Second)
				if got := s.moveState(dead); got != tt.after10s {
					t.Errorf("after 10 s the task is %s, want %s", got, tt.after10s)
				}
				if tt.cancel {
					s.call("CancelMessageMoveTask", object{"TaskHandle": handle})
				}
				s.wantMove(dead, tt.end, aSecond)
			})
		})
	}
}

func TestMoveTaskKeepsAGroupBehindARejectedMessage(t *testing.T) {
	t.Parallel()
	for _, rate := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			f := newTaskFleet(t, "a")
			s := f.all[0]
			jobs, dead := s.createWithDeadLetters(".fifo", 1)
			s.limitCodecs("/local/"+jobs, codec.Raw)
			s.sendGrouped(dead, "a1", "a2!", "b1", "a3", "b2")

			s.startMove(dead, jobs, rate)
			s.wantMove(dead, "FAILED 3/5", aSecond)

			f.wantStored(jobs, "a1", "b1", "b2")
			if left := s.takeAll(dead); fmt.Sprint(left) != "[a2! a3]" {
				t.Errorf("the source has %q", left)
			}
		})
	}
}

func TestMoveTaskAwaitsDelayedMessagesAfterARejection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newTaskFleet(t, "a")
		s := f.all[0]
		jobs, dead := s.createWithDeadLetters("", 1)
		s.limitCodecs("/local/"+jobs, codec.Raw)
		s.sendGrouped(dead, "a1", "a2!")
		s.call("SendMessage", object{"QueueUrl": dead, "MessageBody": "late", "DelaySeconds": 45})

		s.startMove(dead, jobs, 0)
		s.wantMove(dead, "FAILED 2/3", aSecond)
		f.wantStored(jobs, "a1", "late")
	})
}

func TestMoveTaskKeepsAGroupBehindAMessageWithoutASource(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTaskFleet(t, "a").all[0]
		jobs, dead := s.createWithDeadLetters(".fifo", 1)
		s.sendGrouped(dead, "a1")
		s.sendGrouped(jobs, "a2", "b1", "a3", "b2")
		s.failAll(jobs)

		s.startMove(dead, "", 0)
		s.wantMove(dead, "FAILED 2/5", aSecond)

		if moved, left := s.takeAll(jobs), s.takeAll(dead); fmt.Sprint(moved, left) != "[b1 b2] [a1 a2 a3]" {
			t.Errorf("moved %q and left %q", moved, left)
		}
	})
}

func TestRedriveKeepsAGroupBehindARejectedMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newTaskFleet(t, "a")
		s := f.all[0]
		jobs, dead := s.createWithDeadLetters(".fifo", 1)
		s.limitCodecs("/local/"+jobs, codec.Raw)
		s.sendGrouped(dead, "a1", "a2!", "b1", "a3")
		testcheck.Must(t, f.control.Split("/local/"+dead, 0))
		s.sendGrouped(dead, "a4", "b2")

		w := s.adminCall(admin.Options{}, http.MethodPost, dead+"/messages/redrive?all=true&to="+jobs)
		var failure admin.Failure
		testcheck.Must(t, json.Unmarshal(w.Body.Bytes(), &failure))
		if w.Code != http.StatusConflict || failure.Changed != 3 || failure.Result == nil {
			t.Fatalf("status %d: %s", w.Code, w.Body)
		}
		if r := failure.Result; r.Changed != 3 || r.Rejected != 1 || r.InFlight+r.Blocked != 3 || r.SkippedGroups == "" {
			t.Errorf("the result is %+v", r)
		}
		f.wantStored(jobs, "a1", "b1", "b2")
	})
}

func TestRedriveLeavesItsOwnReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newTaskFleet(t, "a")
		s := f.all[0]
		jobs, dead := s.createWithDeadLetters("", 1)
		s.sendGrouped(dead, "a1", "a2", "a3")

		// The limit only ends a change that would not end by itself.
		change := admin.Change{Walk: admin.Walk{Limit: 10}, Action: admin.ActionRedrive, To: jobs, All: true, Unconfirmed: true}
		s.wantChange(dead, change, func() { s.failAll(jobs) }, admin.Tally{Changed: 3})
		f.wantStored(jobs, "a1", "a2", "a3")
	})
}

func TestFailedReplayCountsWhatItHasSent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newTaskFleet(t, "a")
		s := f.all[0]
		jobs, dead := s.createWithDeadLetters(".fifo", 1)
		s.limitCodecs("/local/"+jobs, codec.Raw)
		s.sendGrouped(dead, "a1", "a2!", "a3", "b1", "c1", "d1")
		s.takeAll(dead)

		s.adminChange(http.MethodPost, dead+"/replays?all=true&to="+jobs, new(admin.Replay))
		r := s.awaitReplay(dead)

		stored := f.storedBodies("/local/" + jobs)
		if r.Status != "FAILED" || r.Sent != int64(len(stored)) || !slices.Contains(stored, "a1") {
			t.Errorf("the replay is %+v, and has sent %q", r, stored)
		}
	})
}

// Each source has its own task, with its own rate and destination, and its messages are spread unevenly over two shards.
func TestConcurrentMoveTasksKeepToTheirQueues(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newTaskFleet(t, "a")
		s := f.all[0]
		slowJobs, slow := s.createWithDeadLetters("-slow", 2)
		fastJobs, fast := s.createWithDeadLetters("-fast.fifo", 2)
		s.sendGrouped(slow, "a1", "a2", "a3", "a4", "a5", "a6", "b1", "b2")
		s.sendGrouped(fast, "c1", "e1", "e2")

		s.startMove(slow, slowJobs, 1)
		s.startMove(fast, fastJobs, 0)
		s.wantMove(fast, "COMPLETED 3/3", aSecond)
		if got := s.moveState(slow); !strings.HasPrefix(got, "RUNNING") {
			t.Errorf("the slow task is %s, want it to be running", got)
		}
		s.wantMove(slow, "COMPLETED 8/8", aSecond)

		f.wantStored(slowJobs, "a1", "a2", "a3", "a4", "a5", "a6", "b1", "b2")
		f.wantStored(fastJobs, "c1", "e1", "e2")
	})
}

func TestEachDeadLetterReturnsToItsOwnSource(t *testing.T) {
	t.Parallel()
	for name, redrive := range map[string]func(s *fleetMember){
		"move task": func(s *fleetMember) {
			s.startMove("dead", "", 0)
			s.wantMove("dead", "COMPLETED 5/5", aSecond)
		},
		"admin API": func(s *fleetMember) {
			s.adminChange(http.MethodPost, "dead/messages/redrive?all=true", new(admin.EditResult))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newTaskFleet(t, "a")
				s := f.all[0]
				jobs, dead := s.createWithDeadLetters("", 2)
				s.create("mails", object{"RedrivePolicy": redrivePolicy(dead, 1)})
				for _, m := range []struct{ queue, body string }{{jobs, "a1"}, {"mails", "a2"}, {"mails", "b1"}, {jobs, "b2"}, {jobs, "a3"}} {
					s.sendGrouped(m.queue, m.body)
					s.failAll(m.queue)
				}

				redrive(s)

				for queue, want := range map[string][]string{jobs: {"a1", "a3", "b2"}, "mails": {"a2", "b1"}} {
					if got := slices.Sorted(slices.Values(s.takeAll(queue))); !slices.Equal(got, want) {
						t.Errorf("%s has %v, want %v", queue, got, want)
					}
				}
			})
		})
	}
}
