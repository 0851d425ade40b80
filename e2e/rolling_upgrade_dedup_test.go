//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// sendRequest returns the send with a deduplication ID of the form GROUP/LABEL. Its body has 1 KiB and starts with
// the ID, as wantPublished expects.
func sendRequest(q *Queue, id string) *sqs.SendMessageInput {
	group, _, _ := strings.Cut(id, "/")
	body := fmt.Sprintf("%-1024s", id)
	return &sqs.SendMessageInput{QueueUrl: q.URL, MessageBody: &body, MessageGroupId: &group, MessageDeduplicationId: &id}
}

// whileUnavailable repeats a request that fails because gateways are being replaced, for at most five minutes.
func whileUnavailable[In, Out any](ctx context.Context, request func(context.Context, In) (Out, error), in In) (Out, error) {
	deadline := time.Now().Add(5 * time.Minute)
	for {
		out, err := request(ctx, in)
		code := errorCode(err)
		transient := code == "ServiceUnavailable" || strings.HasPrefix(code, "not of the API")
		if !transient || ctx.Err() != nil || time.Now().After(deadline) {
			return out, err
		}
		rest(ctx, 20*time.Millisecond)
	}
}

// sendID makes the sendRequest for an ID, and returns the MessageId.
func (q *splitQueue) sendID(id string) string {
	q.t.Helper()
	return *succeed(whileUnavailable(q.t.Context(), q.SendMessage, sendRequest(q.Queue, id)))(q.t).MessageId
}

// sendAndDelete passes a new message of each group through an empty queue. The next owner computes the keys of
// unfinished messages again, so only the ID of a deleted message shows that it understands the journaled keys.
func (q *splitQueue) sendAndDelete() {
	q.t.Helper()
	q.sent = map[string]string{}
	q.sendToGroups(strconv.Itoa(q.rounds))
	q.rounds++
	q.Delete(q.ReceiveAll(splitQueueGroups)...)
}

// wantDeduplicated repeats each group's first send, which preceded the split, and its last send, unless they are
// purged. Each must get its first MessageId.
func (q *splitQueue) wantDeduplicated() {
	q.t.Helper()
	for id, first := range q.sent {
		if q.isFirstOrLast(id) {
			wantEqual(q.t, "MessageId of the repeated send "+id+" to "+q.topic, q.sendID(id), first)
		}
	}
}

func (q *splitQueue) isFirstOrLast(id string) bool {
	_, label, _ := strings.Cut(id, "/")
	return label == "held" || label == strconv.Itoa(q.rounds-1)
}

// purge purges the queue. The first attempt must succeed.
func (q *splitQueue) purge() {
	q.t.Helper()
	succeed(q.PurgeQueue(q.t.Context(), &sqs.PurgeQueueInput{QueueUrl: q.URL}))(q.t)
	q.purged = q.sent
	q.sent = map[string]string{}
}

// atGateway sends a request to one gateway of a deployment.
func atGateway(gateway *proc) func(*sqs.Options) {
	return func(o *sqs.Options) {
		o.BaseEndpoint = aws.String("http://" + gateway.addr.SQS)
		o.HTTPClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	}
}

// wantCleared reuses the first and last purged IDs of the groups in one quarter (0 to 3) of the queue. Each send
// must be delivered as a new message, and nothing else.
func (q *splitQueue) wantCleared(quarter int) {
	q.t.Helper()
	want := map[string]string{}
	for id, former := range q.purged {
		var group int
		succeed(fmt.Sscanf(id, "%d/", &group))(q.t)
		if group%4 != quarter || !q.isFirstOrLast(id) {
			continue
		}
		want[id] = q.sendID(id)
		if want[id] == former {
			q.t.Fatalf("the send %s to %s got the MessageId of a purged message", id, q.topic)
		}
	}
	if len(want) == 0 {
		q.t.Fatalf("%s has no purged IDs to reuse", q.topic)
	}
	q.sent = want // Earlier IDs could expire on a slow machine.

	got := map[string]string{}
	for deadline := time.Now().Add(30 * time.Second); len(got) < len(want) && time.Now().Before(deadline); {
		for _, m := range q.Receive(10, 1) {
			got[m.Attributes["MessageDeduplicationId"]] = *m.MessageId
			q.Delete(m)
		}
	}
	wantEqual(q.t, "messages with reused IDs in "+q.topic, got, want)
	q.WantNone(0)
}

// laterStamp matches the stamp of a send that follows a purge by generation.
var laterStamp = regexp.MustCompile(`^[0-9a-f]+:[1-9a-f][0-9a-f]*$`)

// wantRaisedGeneration checks the stamps of a new send to each group. Responses do not show whether a purge has raised
// the generation, because without a fault the purge marks clear the IDs too.
func (q *splitQueue) wantRaisedGeneration() {
	q.t.Helper()
	q.sendToGroups("stamped")
	reader := openReader(q.t, q.db, q.topic, "stamps")
	ctx, cancel := context.WithTimeout(q.t.Context(), topicTimeout)
	defer cancel()
	for left := splitQueueGroups; left > 0; {
		m := succeed(reader.ReadMessage(ctx))(q.t)
		id := strings.TrimSpace(string(succeed(io.ReadAll(m))(q.t)))
		if !strings.HasSuffix(id, "/stamped") {
			continue
		}
		left--
		if stamp := m.Metadata["__sqs_stamp"]; !laterStamp.Match(stamp) {
			q.t.Errorf("the send %s to %s follows a purge, but has the stamp %q", id, q.topic, stamp)
		}
	}
}

// inBackground calls step with 0, 1, 2 and so on until it fails. stop waits for the current call, and returns the
// number of successful ones.
func inBackground(t testing.TB, pause time.Duration, step func(n int) error) (stop func() int) {
	var stopping atomic.Bool
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	done := 0
	running.Go(func() {
		for ; !stopping.Load(); rest(t.Context(), pause) {
			err := step(done)
			if t.Context().Err() != nil {
				return
			}
			if err != nil {
				t.Error(err)
				return
			}
			done++
		}
	})
	return func() int {
		stopping.Store(true)
		running.Wait()
		return done
	}
}

// sendTwice sends numbered messages to the groups of a FIFO queue in turn, and repeats each send after it is
// acknowledged. stop returns the number of messages in each group.
func sendTwice(t *testing.T, q *Queue) (stop func() []int) {
	counts := make([]int, splitQueueGroups)
	stopSending := inBackground(t, 100*time.Millisecond, func(n int) error {
		group := n % len(counts)
		id := fmt.Sprint(group, "/", counts[group])
		for range 2 {
			if _, err := whileUnavailable(t.Context(), q.SendMessage, sendRequest(q, id)); err != nil {
				return fmt.Errorf("sending %s to %s: %w", id, *q.URL, err)
			}
		}
		counts[group]++
		return nil
	})
	return func() []int {
		stopSending()
		return counts
	}
}

// purgeAndReuse repeatedly purges a FIFO queue and sends a message with an ID that it has used before. Each message
// must be delivered. The queue needs a short visibility timeout, because the response to a receive can be lost.
func purgeAndReuse(t *testing.T, q *Queue) (stop func()) {
	stopPurging := inBackground(t, 100*time.Millisecond, func(n int) error {
		if _, err := whileUnavailable(t.Context(), q.PurgeQueue, &sqs.PurgeQueueInput{QueueUrl: q.URL}); err != nil {
			return fmt.Errorf("purge %d of %s: %w", n, *q.URL, err)
		}
		send := sendRequest(q, fmt.Sprint(n%splitQueueGroups, "/reused"))
		*send.MessageBody = strconv.Itoa(n)
		if _, err := whileUnavailable(t.Context(), q.SendMessage, send); err != nil {
			return fmt.Errorf("send %d to %s: %w", n, *q.URL, err)
		}
		return awaitBody(t.Context(), q, *send.MessageBody)
	})
	return func() { t.Logf("purged %s %d times", *q.URL, stopPurging()) }
}

// awaitBody receives from a queue until a message has the body, for at most 30 s.
func awaitBody(ctx context.Context, q *Queue, body string) error {
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		out, err := whileUnavailable(ctx, q.ReceiveMessage, q.receiving(10, 1))
		if err != nil {
			return fmt.Errorf("receiving from %s: %w", *q.URL, err)
		}
		if slices.Contains(bodies(out.Messages), body) {
			return nil
		}
	}
	return fmt.Errorf("%s has not delivered the acknowledged message %s", *q.URL, body)
}
