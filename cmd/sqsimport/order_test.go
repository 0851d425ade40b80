package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

const fifoQueue = "q.fifo"

// newFIFOServers returns two servers with fifoQueue. The source has count messages in one group.
func newFIFOServers(t *testing.T, count int) (from, to *server) {
	from, to = newServer(t, ""), newServer(t, "")
	from.create(fifoQueue, values{"FifoQueue": "true"})
	to.create(fifoQueue, values{"FifoQueue": "true", "YdbMinActivePartitions": "3"})
	for i := range count {
		from.sendInGroup(fmt.Sprint(i))
	}
	return from, to
}

func (s *server) sendInGroup(body string) {
	s.send(sqs.SendMessageInput{QueueUrl: new(fifoQueue), MessageBody: &body, MessageGroupId: new("g"), MessageDeduplicationId: &body})
}

func (s *server) wantMovedTag(want string) {
	s.t.Helper()
	out, err := s.ListQueueTags(s.t.Context(), &sqs.ListQueueTagsInput{QueueUrl: new(fifoQueue)})
	testcheck.Must(s.t, err)
	wantSame(s.t, "the tag of the move", out.Tags[movedTag], want)
}

func wantErrorIs(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got the error %v, want %v", err, want)
	}
}

func TestNothingMovesBehindNewerMessages(t *testing.T) {
	t.Parallel()
	from, to := newFIFOServers(t, 2)
	to.sendInGroup("new")

	_, _, err := moveMessages(t.Context(), from, to.without(api.AttrWrittenMessages))
	wantErrorIs(t, err, errWouldReorder)

	to.wantBodies(fifoQueue, "ne") // A worker keeps the queue empty.
	_, _, err = moveMessages(t.Context(), from, to)
	wantErrorIs(t, err, errWouldReorder)
	to.wantMovedTag("")

	_, _, err = runImport(t, migrate.Flags{Source: from.url, Messages: true, To: to.url, AllowReordering: true})
	testcheck.Must(t, err)
	to.wantBodies(fifoQueue, "0 1")

	_, _, err = moveMessages(t.Context(), from, to) // An empty source can reorder nothing.
	testcheck.Must(t, err)
}

func TestSendDuringAMoveIsReported(t *testing.T) {
	t.Parallel()
	from, to := newFIFOServers(t, 2)
	var producer sync.Once
	from.before.Store(new(func(action string) bool {
		if action == "ReceiveMessage" {
			producer.Do(func() { to.sendInGroup("new") })
		}
		return true
	}))

	_, _, err := moveMessages(t.Context(), from, to)
	wantErrorIs(t, err, errReordered)
	to.wantBodies(fifoQueue, "ne 0 1")
	to.wantMovedTag("2")
}

func TestSendBetweenTwoRunsStopsTheSecond(t *testing.T) {
	t.Parallel()
	from, to := newFIFOServers(t, 2)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	to.before.Store(new(func(action string) bool {
		if isSend(action) {
			interrupt()
		}
		return true
	}))
	_, _, err := moveMessages(ctx, from, to)
	wantErrorIs(t, err, errInterrupted)
	to.wantMovedTag("2")

	if file, _, err := runImport(t, migrate.Flags{Source: to.url}); err != nil || strings.Contains(file, movedTag) {
		t.Errorf("got the error %v and the export:\n%s", err, file)
	}

	from.sendInGroup("2")
	to.sendInGroup("new")
	_, _, err = moveMessages(t.Context(), from, to)
	wantErrorIs(t, err, errWouldReorder)
	from.wantBodies(fifoQueue, "2")
}

// A refused send is not at the target. One without a clear response may be, or may arrive later.
func TestFailedSendHidesNoOtherSender(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		batchStatus  int
		status       int
		code         string
		withProducer error
	}{
		{http.StatusForbidden, http.StatusForbidden, "AccessDenied", errWouldReorder},
		{http.StatusTooManyRequests, http.StatusTooManyRequests, "TooManyRequests", errWouldReorder},
		{http.StatusBadGateway, http.StatusForbidden, "Mixed", errReordered},
		{http.StatusForbidden, http.StatusHTTPVersionNotSupported, "Unavailable", errReordered}, // The SDK does not retry this outage.
	} {
		for producer, want := range map[bool]error{false: nil, true: c.withProducer} {
			t.Run(fmt.Sprint(c.code, producer), func(t *testing.T) {
				t.Parallel()
				from, to := newFIFOServers(t, 13)
				var sends atomic.Int32
				_, _, err := moveMessages(t.Context(), from, to.filtered(func(action, _ string) (int, string) {
					switch {
					case !isSend(action) || sends.Add(1) == 1:
						return 0, ""
					case action == "SendMessageBatch":
						return c.batchStatus, `{"__type":"` + c.code + `"}`
					}
					return c.status, `{"__type":"` + c.code + `"}`
				}))
				wantError(t, err, c.code)

				if producer {
					to.sendInGroup("new")
				}
				_, _, err = moveMessages(t.Context(), from, to)
				wantErrorIs(t, err, want)
			})
		}
	}
}

// After a kill, the source can still have messages that the target has. Only those may exceed the run's plan.
func TestMoveContinuesAfterAKilledRun(t *testing.T) {
	t.Parallel()
	for others, want := range map[int]error{0: nil, 1: errReordered, maxUndeleted - 2: errReordered, maxUndeleted - 1: errWouldReorder} {
		t.Run(fmt.Sprint(others), func(t *testing.T) {
			t.Parallel()
			from, to := newFIFOServers(t, 12)

			// The run loses both servers before it deletes its second batch.
			var deletes atomic.Int32
			var undeleted atomic.Pointer[stubRequest]
			source := from.filtered(func(action, request string) (int, string) {
				if action == "DeleteMessageBatch" && deletes.Add(1) == 2 {
					var batch stubRequest
					_ = json.Unmarshal([]byte(request), &batch) // Without the handles, the second run fails.
					undeleted.Store(&batch)
				}
				if deletes.Load() >= 2 {
					return http.StatusForbidden, `{"__type":"AccessDenied"}`
				}
				return 0, ""
			})
			to.before.Store(new(func(string) bool { return deletes.Load() < 2 }))
			_, _, err := moveMessages(t.Context(), source, to)
			wantError(t, err, "recording the state")
			to.before.Store(nil)
			for _, entry := range undeleted.Load().Entries {
				_, err := from.ChangeMessageVisibility(t.Context(), &sqs.ChangeMessageVisibilityInput{QueueUrl: new(fifoQueue), ReceiptHandle: &entry.ReceiptHandle})
				testcheck.Must(t, err)
			}

			for i := range others {
				to.sendInGroup(fmt.Sprint("new", i))
			}
			_, _, err = moveMessages(t.Context(), from, to)
			wantErrorIs(t, err, want)
			if others == 0 {
				to.wantBodies(fifoQueue, "0 1 2 3 4 5 6 7 8 9 10 11")
			}
		})
	}
}

func TestSecondPassMovesAStraggler(t *testing.T) {
	t.Parallel()
	from, to := newFIFOServers(t, 2)
	for _, body := range []string{"2", "3"} {
		from.sendInGroup(body)
		_, _, err := moveMessages(t.Context(), from, to)
		testcheck.Must(t, err)
	}
	to.wantBodies(fifoQueue, "0 1 2 3")

	from.sendInGroup("4")
	to.sendInGroup("new")
	_, _, err := moveMessages(t.Context(), from, to)
	wantErrorIs(t, err, errWouldReorder)
}

func TestInexactCountIsNotKept(t *testing.T) {
	t.Parallel()
	from, to := newFIFOServers(t, 2)
	_, _, err := moveMessages(t.Context(), from, to.without(api.AttrWrittenMessages))
	testcheck.Must(t, err)
	to.wantMovedTag("")
}

// The second run sends again what the first could not delete, as after a crash.
func TestResentMessagesAreNotAnotherSenders(t *testing.T) {
	t.Parallel()
	messages := func() []object {
		return []object{stubMessage("m1", object{"MessageGroupId": "g"}), stubMessage("m2", object{"MessageGroupId": "g"})}
	}
	queue := &stubQueue{path: "/" + fifoQueue, messages: messages(), failedDeletes: map[string]int{"m1": 2, "m2": 2}}
	from, to := newStub(t, queue), newServer(t, "")
	var during atomic.Bool
	to.before.Store(new(func(action string) bool {
		if isSend(action) && !during.Swap(true) {
			to.wantMovedTag("0 planned:0 copies:80") // The stub reports no counts.
		}
		return true
	}))
	_, _, err := moveMessages(t.Context(), from.server, to)
	wantError(t, err, "could not be deleted at the source")

	queue.messages = messages()
	_, _, err = moveMessages(t.Context(), from.server, to)
	testcheck.Must(t, err)
	to.wantBodies(fifoQueue, "m1 m2")
	to.wantMovedTag("2")
}

func TestTargetInMemoryNeedsAFlag(t *testing.T) {
	t.Parallel()
	from := newServer(t, "")
	to := newServerWith(t, gateway.Options{InMemory: true, Conn: testserver.Start(t, topicd.Options{}).Conn})
	from.create("q", nil)
	from.sendBody("q", "m1")

	_, _, err := moveMessages(t.Context(), from, to)
	wantErrorIs(t, err, errInMemory)
	_, _, err = moveMessages(t.Context(), from, to.denying(api.AttrDefinition))
	wantError(t, err, "did not say whether it keeps its data in memory")
	to.wantBodies("q", "")

	_, _, err = runImport(t, migrate.Flags{Source: from.url, Messages: true, To: to.url, AllowInMemory: true})
	testcheck.Must(t, err)
	to.wantBodies("q", "m1")
}
