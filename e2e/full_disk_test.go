//go:build e2e

package e2e

import (
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// fillable is the real file system with an amount of free space that the test sets.
type fillable struct {
	vfs.FS
	room atomic.Uint64 // bytes
}

// GetDiskUsage is called by the store before it accepts data.
func (f *fillable) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	usage, err := f.FS.GetDiskUsage(path)
	usage.AvailBytes = f.room.Load()
	return usage, err
}

// TestFullDisk fills the topic server's disk. Sends and CreateQueue fail with the cause, while stored messages can
// be received and deleted, even from idle queues. Below the reserve these calls fail too. Nothing
// acknowledged is lost, and the service recovers when space is freed.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	const plenty, some, none = 1 << 40, 100 << 20, 10 << 20
	disk := &fillable{FS: vfs.Default}
	disk.room.Store(plenty)
	srv := testserver.Start(t, topicd.Options{DataDir: filepath.Join(t.TempDir(), "data"), FS: disk, State: "/local/sqsgate"})
	d := &Deployment{t: t, split: true}
	d.last.Topic = srv.Listen()
	d.StartGateway()
	t.Cleanup(func() {
		d.KillGateway()
		if t.Failed() {
			t.Logf("gateway log:\n%s", &d.gatewayLog)
		}
	})

	a := d.Actions(t, jsonProtocol)
	q, ordered, idle := a.Create(t, "full"), a.Create(t, "full.fifo"), a.Create(t, "idle")
	idle.Send("idle")
	var before []string
	for range 20 {
		before = append(before, aws.ToString(q.Send("before").MessageId))
	}
	first := ordered.Send("1", inGroup("g", "1"))
	held := q.ReceiveOne(visibleAfter(600))

	disk.room.Store(some)
	testcheck.Eventually(t, time.Minute, "the server notices the full disk", func() bool { return srv.Disk().Full })
	wantFull := func(what string, err error) {
		t.Helper()
		wantCode(t, what, err, "ServiceUnavailable")
		if err == nil || !strings.Contains(err.Error(), "disk is full") {
			t.Errorf("%s: %v does not name the cause", what, err)
		}
	}
	for range 2 {
		var calls sync.WaitGroup // Each can take the whole request timeout.
		calls.Go(func() {
			_, err := a.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: q.URL, MessageBody: aws.String("refused")})
			wantFull("sending to a full disk", err)
		})
		calls.Go(func() {
			_, err := a.SendMessage(t.Context(), &sqs.SendMessageInput{
				QueueUrl: ordered.URL, MessageBody: aws.String("2"), MessageGroupId: aws.String("g"), MessageDeduplicationId: aws.String("2"),
			})
			wantFull("sending to a FIFO queue on a full disk", err)
		})
		calls.Go(func() {
			_, err := a.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: aws.String("refused")})
			wantFull("creating a queue on a full disk", err)
		})
		calls.Wait()
	}
	if _, err := a.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{
		QueueUrl: q.URL, Attributes: attributes{"MessageRetentionPeriod": "600", "YdbTopicRetentionSeconds": "1"},
	}); err != nil {
		t.Errorf("lowering the retention on a full disk: %v", err)
	}
	for _, line := range []string{"write session ended", "queue is unavailable"} {
		if n := strings.Count(d.GatewayLog(), line); n > gateways() {
			t.Errorf("the logs of %d gateways have %q %d times", gateways(), line, n)
		}
	}
	idle.Delete(idle.ReceiveOne())
	idle.WantNone(0)
	gone := q.ReceiveOne(visibleAfter(600))
	q.Delete(gone)

	disk.room.Store(none)
	_, err := a.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: q.URL, ReceiptHandle: held.ReceiptHandle})
	wantCode(t, "deleting below the reserve", err, "ServiceUnavailable")

	disk.room.Store(plenty)
	var second *sqs.SendMessageOutput
	testcheck.Eventually(t, time.Minute, "sends are taken again", func() bool {
		_, err := a.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: q.URL, MessageBody: aws.String("after")})
		return err == nil
	})
	testcheck.Eventually(t, time.Minute, "FIFO sends are taken again", func() bool {
		second, err = a.SendMessage(t.Context(), &sqs.SendMessageInput{
			QueueUrl: ordered.URL, MessageBody: aws.String("2"), MessageGroupId: aws.String("g"), MessageDeduplicationId: aws.String("2"),
		})
		return err == nil
	})
	if got := ordered.Receive(10, 10); len(got) != 2 || *got[0].MessageId != *first.MessageId || *got[1].MessageId != *second.MessageId {
		t.Errorf("the FIFO queue has %v, want each send once", bodies(got))
	}
	testcheck.Eventually(t, time.Minute, "deletes are taken again", func() bool { // its partition retries after a backoff
		_, err := a.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: q.URL, ReceiptHandle: held.ReceiptHandle})
		return err == nil
	})
	_, err = a.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: aws.String("refused")})
	wantCode(t, "the queue whose creation failed", err, "AWS.SimpleQueueService.NonExistentQueue")
	missing := map[string]bool{}
	for _, id := range before {
		missing[id] = true
	}
	delete(missing, aws.ToString(held.MessageId))
	delete(missing, aws.ToString(gone.MessageId))
	testcheck.Eventually(t, time.Minute, "all that was sent before comes", func() bool {
		for _, m := range q.Receive(10, 1) {
			delete(missing, aws.ToString(m.MessageId))
		}
		return len(missing) == 0
	})
	q.WantNone(1)
}
