package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway"
	"sqsgate/internal/definition"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testserver"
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

	_, _, err := moveMessages(t.Context(), from, to.without(definition.WrittenAttribute))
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
	to.wantMovedTag("")
}

func TestSendBetweenTwoRunsStopsTheSecond(t *testing.T) {
	t.Parallel()
	from, to := newFIFOServers(t, 2)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var sends atomic.Int32
	to.before.Store(new(func(action string) bool {
		if action == "SendMessage" && sends.Add(1) == 2 {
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

func TestMoveContinuesAfterAKilledRun(t *testing.T) {
	t.Parallel()
	for surplus, want := range map[int]error{0: nil, maxUndeleted: nil, maxUndeleted + 1: errWouldReorder} {
		t.Run(fmt.Sprint(surplus), func(t *testing.T) {
			t.Parallel()
			from, to := newFIFOServers(t, 2)
			for i := range 1 + surplus {
				to.sendInGroup(fmt.Sprint("moved", i))
			}
			_, err := to.TagQueue(t.Context(), &sqs.TagQueueInput{QueueUrl: new(fifoQueue), Tags: values{movedTag: plannedPrefix + "3"}})
			testcheck.Must(t, err)

			_, notes, err := moveMessages(t.Context(), from, to)
			wantErrorIs(t, err, want)
			wantSame(t, "whether the surplus is noted", strings.Contains(notes, "than a killed run had counted"), surplus == maxUndeleted)
		})
	}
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
		if action == "SendMessage" && !during.Swap(true) {
			to.wantMovedTag(plannedPrefix + "0") // The stub reports no counts.
		}
		return true
	}))
	_, _, err := moveMessages(t.Context(), from.server, to)
	wantError(t, err, "could not be deleted at the source")

	queue.messages = messages()
	_, _, err = moveMessages(t.Context(), from.server, to)
	testcheck.Must(t, err)
	to.wantBodies(fifoQueue, "m1 m2")
	to.wantMovedTag("")
}

func TestTargetInMemoryNeedsAFlag(t *testing.T) {
	t.Parallel()
	from := newServer(t, "")
	to := newServerWith(t, gateway.Options{InMemory: true}, gateway.BackendOptions{Conn: testserver.Start(t, topicd.Options{}).Conn})
	from.create("q", nil)
	from.sendBody("q", "m1")

	_, _, err := moveMessages(t.Context(), from, to)
	wantErrorIs(t, err, errInMemory)
	_, _, err = moveMessages(t.Context(), from, to.denying(definition.Attribute))
	wantError(t, err, "did not say whether it keeps its data in memory")
	to.wantBodies("q", "")

	_, _, err = runImport(t, migrate.Flags{Source: from.url, Messages: true, To: to.url, AllowInMemory: true})
	testcheck.Must(t, err)
	to.wantBodies("q", "m1")
}
