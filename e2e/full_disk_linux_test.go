//go:build e2e

package e2e

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// mountSmallDisk returns the directory of a new file system of that many MiB. It skips the test if none can be mounted.
func mountSmallDisk(t *testing.T, mib int) string {
	t.Helper()
	dir := t.TempDir()
	err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", mib))
	if errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.ENODEV) || errors.Is(err, syscall.ENOSYS) {
		t.Skipf("this user cannot mount a tmpfs: %v", err)
	}
	testcheck.Must(t, err)
	t.Cleanup(func() { testcheck.Must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return dir
}

// sendIfRoom sends a message, and reports whether the disk had room for it.
func (q *Queue) sendIfRoom(t *testing.T, body string) bool {
	t.Helper()
	_, err := q.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: q.URL, MessageBody: aws.String(body)})
	if err != nil && !strings.Contains(err.Error(), "disk is full") {
		t.Fatal(err)
	}
	return err == nil
}

// workOnce makes one receive. It releases the messages that begin with "poison", and deletes the others and returns them.
func (q *Queue) workOnce() (handled []string) {
	for _, m := range q.Receive(1, 1) {
		if strings.HasPrefix(*m.Body, "poison") {
			q.Hide(m, 0)
			continue
		}
		q.Delete(m)
		handled = append(handled, *m.Body)
	}
	return handled
}

// TestPoisonMessagesOnAFullDisk fills a real file system with a backlog that poison messages lead, and kills the server.
// Workers alone must then free the disk, and each poison message must reach its dead-letter queue once.
func TestPoisonMessagesOnAFullDisk(t *testing.T) {
	t.Parallel()
	const diskMiB = 256
	const leading = 48 // poison messages of 1 MiB, which is more than the reserve can lend at a time
	disk := mountSmallDisk(t, diskMiB)
	d := new(Deployment)
	d.attach(t)
	d.dataDir = filepath.Join(disk, "data")
	d.Start()

	a := d.Actions(t, jsonProtocol)
	withDeadLetters := func(suffix string) (jobs, dead *Queue) {
		dead = a.Create(t, "dead"+suffix)
		policy := fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, *dead.arn())
		return a.Create(t, "jobs"+suffix, attributes{"RedrivePolicy": policy, "YdbMaxActivePartitions": "1"}), dead
	}
	jobs, dead := withDeadLetters("")
	ordered, orderedDead := withDeadLetters(".fifo")
	for i, body := range []string{"poison 1", "first", "poison 2", "second"} {
		ordered.Send(body, inGroup("g", fmt.Sprint(i)))
	}

	noise := make([]byte, 750<<10)
	_, _ = rand.Read(noise) // It never fails.
	payload := base64.StdEncoding.EncodeToString(noise)
	for range leading {
		jobs.Send("poison " + payload)
	}
	healthy := 0
	for ; jobs.sendIfRoom(t, payload); healthy++ {
		if healthy > diskMiB {
			t.Fatal("the disk did not fill")
		}
	}

	d.Kill()
	d.Start()
	a = d.Actions(t, jsonProtocol)
	jobs, dead = jobs.With(t, a), dead.With(t, a)
	ordered, orderedDead = ordered.With(t, a), orderedDead.With(t, a)

	var handled []string
	testcheck.Eventually(t, time.Minute, "the FIFO group passes its dead letters", func() bool {
		handled = append(handled, ordered.workOnce()...)
		return len(handled) == 2
	})
	if letters := bodies(orderedDead.ReceiveAll(2)); !slices.Equal(handled, []string{"first", "second"}) || !slices.Equal(letters, []string{"poison 1", "poison 2"}) {
		t.Errorf("the worker handled %q, and the dead letters are %q", handled, letters)
	}

	testcheck.Eventually(t, 3*time.Minute, "the backlog is gone", func() bool {
		healthy -= len(jobs.workOnce())
		return healthy == 0 && jobs.Counts() == [3]string{"0", "0", "0"}
	})
	testcheck.Eventually(t, time.Minute, "sends work again", func() bool { return jobs.sendIfRoom(t, "after") })
	if got := dead.Counts()[0]; got != fmt.Sprint(leading) {
		t.Errorf("%s dead letters are stored, want %d", got, leading)
	}
}
