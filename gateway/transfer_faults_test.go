package gateway_test

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/movetask"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
	"sqsgate/members"
	"sqsgate/topicd"
)

// dropAcks loses the acknowledgements of the writes to a topic.
func dropAcks(path string) func(topicd.Passing) topicd.Fault {
	return func(p topicd.Passing) topicd.Fault {
		response, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromServer)
		return topicd.Fault{Drop: p.Path == path && response.GetWriteResponse() != nil}
	}
}

// The writer cannot learn what its target has stored before a split, because one kind of call after the other fails.
func TestTransferInDoubtOutlastsOutages(t *testing.T) {
	t.Parallel()
	const path = "/local/" + transferTarget
	for _, tr := range transfers {
		t.Run(tr.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := (&fleet{t: t, net: newNetwork(), before: func() {}, log: new(testcheck.Log)}).open(nil)
				f.protocols = members.Protocols{Min: uint32(tr.level), Max: uint32(tr.level)}
				s := f.withTasks("a").stack
				s.create(transferTarget, sharded(transferTarget, 1))

				mend := f.control.Intercept(dropAcks(path))
				proceed := tr.begin(s)
				awaitStored := func(count int) {
					testcheck.Eventually(t, 2*time.Minute, "the target stores the messages", func() bool {
						proceed(s)
						aSecond()
						return len(f.storedBodies(path)) >= count
					})
				}
				awaitStored(1)

				for i, method := range []string{"", "StreamRead"} {
					next := f.control.Intercept(failing(method, path))
					mend()
					mend = next
					if i == 0 {
						testcheck.Must(t, f.control.Split(path, 0))
					}
					testcheck.Elapse(35 * time.Second) // longer than an attempt
				}
				mend()

				want := transferBodies()
				awaitStored(len(want))
				testcheck.Elapse(5 * time.Second)
				wantSameGroups(t, f.storedBodies(path), want)
				s.wantGroupsInTheirPartition(path, 1)
				s.wantGroupsInTheirPartition(path, 2)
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

// failEachReadInTurn fails the first read session of a topic, lets one pass and fails the next, lets two pass, and so on.
// Each attempt of a task therefore gets one step further than the one before.
func failEachReadInTurn(path string) func(topicd.Passing) topicd.Fault {
	var mu sync.Mutex
	passed, failed := 0, 0
	return func(p topicd.Passing) (f topicd.Fault) {
		request, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
		if p.Path != path || request.GetInitRequest() == nil {
			return f
		}

		mu.Lock()
		defer mu.Unlock()
		if passed < failed {
			passed++
			return f
		}
		passed = 0
		failed++
		return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
	}
}

func TestReplaySendsItsPreviewDespiteFailedReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newTaskFleet(t, "a")
		s := f.all[0]
		jobs, dead := s.createWithDeadLetters("", 1)
		s.sendGrouped(dead, "a1")
		s.takeAll(dead)
		s.sendGrouped(dead, "a2")
		later := s.messages(dead, nil)[0]
		s.sendGrouped(dead, "a3")
		s.takeAll(dead)

		query := "all=true&to=" + jobs
		preview := s.previewReplay(dead, query)
		s.call("DeleteMessage", object{"QueueUrl": dead, "ReceiptHandle": later["ReceiptHandle"]})
		testcheck.Elapse(30 * time.Second)
		defer f.control.Intercept(failEachReadInTurn("/local/" + dead))()
		s.adminChange(http.MethodPost, dead+"/replays?"+query+"&plan="+url.QueryEscape(preview.Plan), new(admin.Replay))

		s.wantMove(dead, "COMPLETED 2/2", aSecond)
		f.wantStored(jobs, "a1", "a3")
	})
}

// The gateway that takes a transfer over must find what its target has stored, even without the sequence numbers.
func TestTransferInDoubtSurvivesAFailover(t *testing.T) {
	t.Parallel()
	for _, begin := range []func(*stack) func(*stack){beginReplay, beginDeliveries} {
		synctest.Test(t, func(t *testing.T) {
			splitFailover{shards: 1, forgets: true}.run(t, transfer{level: format.Latest, begin: begin})
		})
	}
}

func TestDeduplicationDropsNoReplay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newTaskFleet(t, "a")
		s := f.all[0]
		jobs, dead := s.createWithDeadLetters(".fifo", 1)
		s.sendGrouped(dead, "a1", "a2", "a3")
		s.takeAll(dead)
		defer f.control.Intercept(failEachReadInTurn("/local/" + dead))()

		for range 2 {
			s.adminChange(http.MethodPost, dead+"/replays?all=true&rate=1&to="+jobs, new(admin.Replay))
			s.wantMove(dead, "COMPLETED 3/3", func() {
				if task := s.catalog.Tasks(dead)[0]; task.Moved == 1 && task.Cursor == "" {
					t.Error("the next owner would begin the replay again")
				}
				aSecond()
			})
			s.wantBodies(jobs, "a1", "a2", "a3")
		}
	})
}

// wantGroupsInTheirPartition checks the messages that a transfer has written to a partition.
func (s *stack) wantGroupsInTheirPartition(path string, id int64) {
	s.t.Helper()
	layout, err := s.pool.MapWith(s.t.Context(), path, id)
	testcheck.Must(s.t, err)
	for _, m := range s.read(path, id) {
		if want, _ := layout.ForGroup(groupOfBody(string(m.Data))); want != id {
			s.t.Errorf("%s is in partition %d, want %d", m.Data, id, want)
		}
	}
}

// openReplay deletes the message a1 from a new queue q, and returns the rounds that replay it.
func (s *stack) openReplay(to string) movetask.Rounds {
	s.sendGrouped(s.create("q", nil), "a1")
	s.takeAll("q")
	s.create(to, nil)
	return s.server.OpenReplay(catalog.Task{ID: "r", Source: "q", Destination: to, Replay: "state=deleted"}, false)
}

func TestReplayRepeatsEachRoundThatFails(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		rounds := s.openReplay("to")
		defer rounds.Close()

		// The first round makes the plan, and the second one writes the copy.
		for _, fault := range []func(topicd.Passing) topicd.Fault{failing("Describe", "/local/q"), dropAcks("/local/to")} {
			mend := s.control.Intercept(fault)
			time.AfterFunc(time.Second/2, func() { s.control.ForgetProducers("/local/to", 0) })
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
		s.wantBodies("to", "a1")
	})
}

// Until an upgrade is complete, a replay has no plan that would exclude them.
func TestReplayDoesNotCopyItsOwnCopies(t *testing.T) {
	t.Parallel()
	upgrading := func(o *catalog.Options) { o.Level = func() format.Level { return format.Cursors } }
	inBubble(t, parts{catalog: upgrading}, func(t *testing.T, s *stack) {
		rounds := s.openReplay("q")
		defer rounds.Close()

		for _, want := range [][]string{{"a1"}, nil} {
			_, _, err := rounds.Next(t.Context(), 10)
			testcheck.Must(t, err)
			s.wantBodies("q", want...)
		}
	})
}

func TestMoveTaskCountsAMessageThatWasRejected(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(t *testing.T, s *stack) {
		s.sendGrouped(s.create("q", nil), "a1")
		if moved, err := s.server.MoveMessages(t.Context(), "q", "", 1); moved != 0 || err == nil {
			t.Fatalf("moved %d messages without a source, %v", moved, err)
		}

		if _, toMove, err := s.server.EndOffsets(t.Context(), "q"); err != nil || toMove != 1 {
			t.Errorf("%d messages are to be moved, %v; want 1", toMove, err)
		}
	})
}
