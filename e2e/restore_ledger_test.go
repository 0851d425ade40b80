//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/retry"
)

// rollback is what a restore may undo, and what it certainly undoes.
type rollback struct {
	backupBegan, backupEnded time.Time
	stopBegan, stopEnded     time.Time
}

// observation is a message in the response to a send or a receive.
type observation struct {
	body, id, sequence string
	group, index       int
	began, ended       time.Time // of the request
	retried            bool      // an earlier attempt may have stored the message
}

// restoreLedger records the responses that a queue's clients get.
type restoreLedger struct {
	queue *Queue
	fifo  bool

	mu             sync.Mutex
	sent, received []observation
}

func (l *restoreLedger) note(list *[]observation, o observation) {
	o.ended = time.Now()
	_, _ = fmt.Sscanf(o.body, "%d/%d", &o.group, &o.index) // Only produce writes the bodies.
	l.mu.Lock()
	defer l.mu.Unlock()
	*list = append(*list, o)
}

// counts returns the numbers of acknowledged sends and of deliveries.
func (l *restoreLedger) counts() (sent, received int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.sent), len(l.received)
}

func pauseUpTo(ctx context.Context, chance *rand.Rand, limit time.Duration) bool {
	return retry.Wait(ctx, time.Duration(chance.Int64N(int64(limit))), nil)
}

// produce sends the messages of one group, and retries each until it is acknowledged.
func (l *restoreLedger) produce(ctx context.Context, group int, chance *rand.Rand) {
	retried := false
	for index := 0; pauseUpTo(ctx, chance, 40*time.Millisecond); {
		body := fmt.Sprintf("%d/%d", group, index)
		in := &sqs.SendMessageInput{QueueUrl: l.queue.URL, MessageBody: &body}
		if l.fifo {
			inGroup(fmt.Sprint("group", group), body)(in)
		}

		began := time.Now()
		out, err := l.queue.SendMessage(ctx, in)
		if err == nil {
			l.note(&l.sent, observation{body: body, id: *out.MessageId, sequence: aws.ToString(out.SequenceNumber), began: began, retried: retried})
			index++
		}
		retried = err != nil
	}
}

// consume receives and deletes messages. Its pauses leave a backlog, and messages in flight.
func (l *restoreLedger) consume(ctx context.Context, chance *rand.Rand) {
	for pauseUpTo(ctx, chance, 80*time.Millisecond) {
		began := time.Now()
		out, err := l.queue.ReceiveMessage(ctx, l.queue.receiving(10, 1))
		if err != nil || len(out.Messages) == 0 {
			continue
		}

		for _, m := range out.Messages {
			l.note(&l.received, observation{body: *m.Body, id: *m.MessageId, sequence: m.Attributes["SequenceNumber"], began: began})
		}
		pauseUpTo(ctx, chance, 80*time.Millisecond)
		_ = deleteAll(ctx, l.queue, out.Messages) // The messages are then delivered again.
	}
}

// checkDeliveries checks that each acknowledged message was delivered, unless a restore may have undone its send. A
// delivery that a restore has undone does not count.
func (l *restoreLedger) checkDeliveries(t *testing.T, rollbacks []rollback) {
	t.Helper()
	delivered := map[string]bool{}
	ids := map[string][]string{}
	for _, got := range l.received {
		undone := slices.ContainsFunc(rollbacks, func(r rollback) bool { return got.began.After(r.backupEnded) && got.ended.Before(r.stopBegan) })
		delivered[got.body] = delivered[got.body] || !undone
		ids[got.body] = append(ids[got.body], got.id+" "+got.sequence)
	}

	var lost []string
	owed := 0
	for _, sent := range l.sent {
		mayBeUndone := slices.ContainsFunc(rollbacks, func(r rollback) bool { return sent.ended.After(r.backupBegan) && sent.began.Before(r.stopEnded) })
		if mayBeUndone {
			continue
		}

		owed++
		if !delivered[sent.body] {
			lost = append(lost, sent.body)
		}
		differs := func(id string) bool { return id != sent.id+" "+sent.sequence }
		if !sent.retried && slices.ContainsFunc(ids[sent.body], differs) {
			t.Errorf("%s was sent as %s %s, but received as %q", sent.body, sent.id, sent.sequence, ids[sent.body])
		}
	}

	t.Logf("%d acknowledged messages, of which %d must survive; %d deliveries", len(l.sent), owed, len(l.received))
	if len(lost) > 0 || owed == 0 || owed == len(l.sent) {
		t.Errorf("of %d acknowledged messages, %d must survive, and these are lost: %s", len(l.sent), owed, abbreviate(strings.Join(lost, " ")))
	}
}

// checkIdentities checks that no two messages share an ID or a sequence number, whether or not a restore has undone them.
func (l *restoreLedger) checkIdentities(t *testing.T) {
	t.Helper()
	bodies := map[string]string{}
	for _, o := range slices.Concat(l.sent, l.received) {
		for _, identity := range []string{o.id, o.sequence} {
			if other := bodies[identity]; identity != "" && other != "" && other != o.body {
				t.Fatalf("%s and %s share %s", other, o.body, identity)
			}
			bodies[identity] = o.body
		}
	}
}

// checkOrder checks that the sequence numbers of each FIFO group rise, and that its messages first arrive in order.
func (l *restoreLedger) checkOrder(t *testing.T) {
	t.Helper()
	last := map[int]*big.Int{}
	for _, sent := range l.sent {
		number, _ := new(big.Int).SetString(sent.sequence, 10)
		if before := last[sent.group]; before != nil && number.Cmp(before) <= 0 {
			t.Fatalf("%s has the sequence number %v, which follows %v", sent.body, number, before)
		}
		last[sent.group] = number
	}

	seen := map[string]bool{}
	highest := map[int]int{}
	for _, got := range l.received {
		if !seen[got.body] && got.index < highest[got.group] {
			t.Fatalf("%s first arrived after message %d of its group", got.body, highest[got.group])
		}
		seen[got.body] = true
		highest[got.group] = max(highest[got.group], got.index)
	}
}
