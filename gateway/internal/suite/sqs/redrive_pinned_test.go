package sqs_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/config"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

// poisonBacklog is a set of queues whose messages all fail. They share a dead-letter queue.
type poisonBacklog struct {
	*teststack.Stack
	dead   string
	queues []string
	sent   map[string][]string // the labels that begin the bodies, by group
}

// send sends a message of nearly 1 MiB, and reports whether the store had room for it.
func (b *poisonBacklog) send(queue, group string) bool {
	b.T.Helper()
	group = queue + "/" + group
	label := fmt.Sprintf("%s#%02d", group, len(b.sent[group]))
	in := object{"QueueUrl": queue, "MessageBody": label + " " + strings.Repeat("x", 1<<20-100)}
	if strings.HasSuffix(queue, ".fifo") {
		in["MessageGroupId"] = group
		in["MessageDeduplicationId"] = label
	}
	if !b.Succeeds("SendMessage", in, http.StatusServiceUnavailable) {
		return false
	}
	b.sent[group] = append(b.sent[group], label)
	return true
}

// fill sends to eight groups of each queue until the store is full, and returns the number of all messages.
func (b *poisonBacklog) fill() (total int) {
	b.T.Helper()
	for n := range config.MinInMemoryBytes >> 20 {
		if !b.send(b.queues[n%len(b.queues)], fmt.Sprint(n/len(b.queues)%8)) {
			break
		}
	}
	for _, labels := range b.sent {
		total += len(labels)
	}
	return total
}

// failUntil lets workers fail every message until the dead-letter queue has the given number, or the rounds are over. It
// returns the number of dead letters.
func (b *poisonBacklog) failUntil(want, rounds int) (moved int) {
	b.T.Helper()
	for range rounds {
		for _, queue := range b.queues {
			b.Receive(queue, object{"VisibilityTimeout": 1, "WaitTimeSeconds": 1})
		}
		testcheck.Elapse(5 * time.Second)
		if moved = b.Count(b.dead, "ApproximateNumberOfMessages"); moved >= want {
			break
		}
	}
	return moved
}

// wantDeadLetters drains the dead-letter queue. It must have each message once, and each FIFO group in order.
func (b *poisonBacklog) wantDeadLetters() {
	b.T.Helper()
	got := make(map[string][]string)
	for _, body := range b.Drain(b.dead) {
		label, _, _ := strings.Cut(body, " ")
		group, _, _ := strings.Cut(label, "#")
		got[group] = append(got[group], label)
	}
	for group, want := range b.sent {
		if !strings.HasSuffix(b.dead, ".fifo") {
			slices.Sort(got[group])
		}
		if !slices.Equal(got[group], want) {
			b.T.Errorf("the dead letters are %q, want %q", got[group], want)
		}
	}
}

// The later dead letters free nothing while the oldest message is in flight, so they must leave room for that message.
func TestOldestMessageFailsLastOnAFullStore(t *testing.T) {
	testsize.Long(t)
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		for _, layout := range []struct {
			name   string
			queues int
			split  bool
		}{{"one queue", 1, false}, {"three queues", 3, false}, {"split queue", 1, true}} {
			t.Run(layout.name+suffix, func(t *testing.T) {
				teststack.Run(t, smallStore(), func(t *testing.T, s *teststack.Stack) {
					b := &poisonBacklog{Stack: s, dead: "dead" + suffix, sent: make(map[string][]string)}
					s.CreateQueue(b.dead, teststack.Sharded(b.dead, 1))
					for i := range layout.queues {
						queue := fmt.Sprint("jobs", i, suffix)
						s.CreateQueue(queue, teststack.Sharded(queue, 1, "RedrivePolicy", teststack.RedrivePolicy(b.dead, 1)))
						b.queues = append(b.queues, queue)
						b.send(queue, "oldest")
						s.Receive(queue, object{"VisibilityTimeout": 600, "WaitTimeSeconds": 5})
						if layout.split {
							testcheck.Must(t, s.Control.Split("/local/"+queue, 0))
						}
					}
					total := b.fill()

					if moved := b.failUntil(total, 8); moved == 0 || moved > 4 {
						t.Fatalf("%d dead letters passed the oldest messages, want some that fit into 4 MiB", moved)
					}
					testcheck.Elapse(10 * time.Minute)
					if moved := b.failUntil(total, 60); moved != total {
						t.Fatalf("%d of %d messages became dead letters", moved, total)
					}

					b.wantDeadLetters()
					testcheck.Elapse(6 * time.Minute) // A FIFO queue keeps the messages of its deduplication window.
					if !trySend(s, b.queues[0], "healthy") {
						t.Error("the store is still full")
					}
				})
			})
		}
	}
}
