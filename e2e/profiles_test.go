//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	ydb "github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/topicd"
)

// TestProfiles checks that queues are served on every cluster profile, whatever it rejects or lacks, while
// their topics and dead-letter topics split and across a kill of the gateway.
func TestProfiles(t *testing.T) {
	if cluster() != "" {
		t.Skip("SQSGATE_E2E_YDB names a cluster, which has one profile")
	}
	t.Parallel()
	for _, profile := range topicd.Profiles() {
		t.Run(string(profile), func(t *testing.T) {
			t.Parallel()
			d := newCluster(t, profile)
			db := d.YDB(t)
			var jobs []*profileJob
			for _, suffix := range []string{"", ".fifo"} {
				jobs = append(jobs, newProfileJob(t, d, db, suffix))
			}
			for _, j := range jobs {
				j.work(len(j.good) / 2)
			}
			d.KillGateway()
			d.StartGateway()
			for _, j := range jobs {
				j.connect(d)
				j.work(0)
				j.checkDead()
			}
		})
	}
}

// profileJob is a queue whose consumer always fails on some of the messages.
type profileJob struct {
	t            *testing.T
	suffix       string
	orders, dead *Queue
	good         map[string]bool // bodies that are not deleted yet
	bad          []string        // bodies that become dead letters, in the order of their groups
}

const (
	profileGroups = 8  // of which two have only messages that fail
	profileRounds = 10 // messages of each group
)

// newProfileJob creates the queue and its dead-letter queue, splits both topics, and fills the queue.
func newProfileJob(t *testing.T, d *Deployment, db *ydb.Driver, suffix string) *profileJob {
	t.Helper()
	j := &profileJob{t: t, suffix: suffix, good: make(map[string]bool)}
	a := d.Actions(t, jsonProtocol)
	j.dead = a.Create(t, "dead"+suffix)
	j.orders = a.Create(t, "orders"+suffix, attributes{
		"VisibilityTimeout": "3",
		"RedrivePolicy":     fmt.Sprintf(`{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead%s","maxReceiveCount":2}`, suffix),
	})
	for name, q := range map[string]*Queue{"orders": j.orders, "dead": j.dead} {
		splitEarly(t, db, name+suffix)
		for i := 0; partitions(t.Context(), t, db, name+suffix) < 3; i++ {
			if i > 1000 {
				t.Fatalf("%s%s does not split", name, suffix)
			}
			q.sendAll(strings.Repeat("filler", 500), fmt.Sprint("filler-", i), "f", "g", "h", "i")
			got := q.Receive(10, 0)
			q.Delete(got...)
		}
		for left := 1; left > 0; {
			got := q.Receive(10, 1)
			q.Delete(got...)
			left = len(got)
		}
	}
	groups := make([]string, profileGroups)
	for i := range groups {
		groups[i] = fmt.Sprint("good-", i)
	}
	groups[0], groups[1] = "bad-0", "bad-1"
	for i := range profileRounds {
		round := fmt.Sprintf("%02d", i)
		j.orders.sendAll(round, round, groups...)
		for _, g := range groups {
			body := g + " " + round
			if strings.HasPrefix(g, "bad") {
				j.bad = append(j.bad, body)
			} else {
				j.good[body] = true
			}
		}
	}
	return j
}

// sendAll sends a message "group text" for each group. On a standard queue the groups are only labels.
func (q *Queue) sendAll(text, deduplication string, groups ...string) {
	q.t.Helper()
	in := &sqs.SendMessageBatchInput{QueueUrl: q.URL}
	for _, g := range groups {
		e := types.SendMessageBatchRequestEntry{Id: aws.String(g), MessageBody: aws.String(g + " " + text)}
		if q.isFIFO() {
			e.MessageGroupId, e.MessageDeduplicationId = aws.String(g), aws.String(g+deduplication)
		}
		in.Entries = append(in.Entries, e)
	}
	out, err := q.SendMessageBatch(q.t.Context(), in)
	if err != nil || len(out.Failed) > 0 {
		q.t.Fatalf("sending: %v, %+v", err, out)
	}
}

// connect uses the gateway that runs now.
func (j *profileJob) connect(d *Deployment) {
	a := d.Actions(j.t, jsonProtocol)
	j.orders, j.dead = j.orders.With(j.t, a), j.dead.With(j.t, a)
}

// work receives until only left good messages remain. It releases failed messages at once.
func (j *profileJob) work(left int) {
	j.t.Helper()
	for deadline := time.Now().Add(time.Minute); len(j.good) > left; {
		if time.Now().After(deadline) {
			j.t.Fatalf("orders%s: %d messages are not received: %v", j.suffix, len(j.good), j.good)
		}
		for _, m := range j.orders.Receive(10, 1) {
			body := aws.ToString(m.Body)
			if strings.HasPrefix(body, "bad") {
				j.orders.Hide(m, 0)
				continue
			}
			j.orders.Delete(m)
			delete(j.good, body)
		}
	}
}

// checkDead waits for the dead letters: each comes once, those of a group in order.
func (j *profileJob) checkDead() {
	j.t.Helper()
	var got []string
	for deadline := time.Now().Add(time.Minute); len(got) < len(j.bad); {
		if time.Now().After(deadline) {
			j.t.Fatalf("dead%s: %d of %d dead letters: %v", j.suffix, len(got), len(j.bad), got)
		}
		for _, m := range j.orders.Receive(10, 0) {
			j.orders.Hide(m, 0)
		}
		list := j.dead.Receive(10, 1)
		j.dead.Delete(list...)
		got = append(got, bodies(list)...)
	}
	j.dead.WantNone(0)
	j.orders.WantNone(0)
	slices.Sort(j.bad)
	if j.dead.isFIFO() {
		slices.SortStableFunc(got, func(a, b string) int { return strings.Compare(a[:len("bad-0")], b[:len("bad-0")]) })
	} else {
		slices.Sort(got)
	}
	if !slices.Equal(got, j.bad) {
		j.t.Errorf("dead%s: received %v, want %v", j.suffix, got, j.bad)
	}
}
