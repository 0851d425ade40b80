package sqs_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// tightDisk is a file system that, once it is tight, has room for receives and deletes but not for dead letters.
type tightDisk struct {
	vfs.FS
	tight atomic.Bool
}

func (d *tightDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if d.tight.Load() {
		return vfs.DiskUsage{AvailBytes: 80 << 20}, nil
	}
	return vfs.DiskUsage{AvailBytes: 1 << 40}, nil
}

// onTightDisk returns the options of a stack, and its disk.
func onTightDisk() (teststack.Options, *tightDisk) {
	disk := &tightDisk{FS: vfs.NewMem()}
	return teststack.Options{Log: new(testcheck.Log), Server: func(o *topicd.Options) {
		o.FS = disk
		o.State = teststack.StateRoot
	}}, disk
}

// withRefusedDeadLetter runs a test in which the group of jobs.fifo waits for a dead letter that the disk has no room for.
// The message "next" is a minute younger than that dead letter.
func withRefusedDeadLetter(t *testing.T, test func(t *testing.T, s *teststack.Stack, disk *tightDisk)) {
	t.Helper()
	opts, disk := onTightDisk()
	teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
		jobs, _ := s.CreateWithDeadLetters(".fifo", 1)
		trySend(s, jobs, "poison")
		s.Receive(jobs, object{"VisibilityTimeout": 61})
		testcheck.Elapse(time.Minute)
		trySend(s, jobs, "next")

		disk.tight.Store(true)
		if got := s.Receive(jobs, object{"WaitTimeSeconds": 10}); len(got) > 0 {
			t.Fatalf("received %v before the dead letter was stored", got)
		}
		test(t, s, disk)
	})
}

func TestGroupBehindARefusedDeadLetterIsListed(t *testing.T) {
	t.Parallel()
	withRefusedDeadLetter(t, func(t *testing.T, s *teststack.Stack, disk *tightDisk) {
		var list admin.BlockedGroupList
		s.AdminGet("jobs.fifo/blocked-groups", http.StatusOK, &list)
		if len(list.Groups) != 1 {
			t.Fatalf("the blocked groups are %+v", list.Groups)
		}
		g := list.Groups[0]
		if g.Reason != admin.BlockedMoving || g.Waiting != 1 || g.Message.Body.Text != "poison" || !g.Message.Stalled {
			t.Errorf("the blocked group is %+v", g)
		}
		s.OpenConsole(console.Options{}).WantPage(http.StatusOK, "/ui/queues/jobs.fifo/messages", "move stalled", "waits until its dead-letter queue")

		disk.tight.Store(false)
		testcheck.Elapse(10 * time.Second)
		s.WantDrained("jobs.fifo", "next")
		s.WantDrained("dead.fifo", "poison")
	})
}

func TestRefusedDeadLetterCanBeRemoved(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		remove func(s *teststack.Stack)
		left   []string
	}{
		"purge": {func(s *teststack.Stack) { s.Call("PurgeQueue", object{"QueueUrl": "jobs.fifo"}) }, nil},
		"delete": {func(s *teststack.Stack) {
			s.WantEdit("jobs.fifo", "delete?all=true&state=in_flight", admin.EditResult{Matched: 1, Changed: 1})
		}, []string{"next"}},
		"expiry": {func(s *teststack.Stack) {
			s.Call("SetQueueAttributes", object{"QueueUrl": "jobs.fifo", "Attributes": object{"MessageRetentionPeriod": "90"}})
			testcheck.Elapse(30 * time.Second)
		}, []string{"next"}},
	} {
		t.Run(name, func(t *testing.T) {
			withRefusedDeadLetter(t, func(t *testing.T, s *teststack.Stack, disk *tightDisk) {
				c.remove(s)
				if n := s.Count("jobs.fifo", "ApproximateNumberOfMessagesNotVisible"); n != 0 {
					t.Errorf("%d messages are still in flight", n)
				}
				s.WantDrained("jobs.fifo", c.left...)

				disk.tight.Store(false)
				testcheck.Elapse(time.Minute)
				s.WantDrained("dead.fifo")
			})
		})
	}
}

// Workers must be able to drain the messages that an operator has failed to move.
func TestRefusedRedriveReturnsItsMessages(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		for _, stored := range []bool{false, true} {
			t.Run(fmt.Sprintf("jobs%s, stored %t", suffix, stored), func(t *testing.T) {
				opts, disk := onTightDisk()
				teststack.Run(t, opts, func(t *testing.T, s *teststack.Stack) {
					jobs, dead := s.CreateWithDeadLetters(suffix, 1)
					all := []string{"1", "2", "3"}
					for _, body := range all {
						trySend(s, jobs, body)
					}

					// Either the disk is full at once, or it fills while the response to the write is lost.
					left, moved := all, []string(nil)
					release := func() {}
					if stored {
						left, moved = nil, all
						release = s.Control.HoldAcks("/local/" + dead)
						time.AfterFunc(time.Second, func() { disk.tight.Store(true) })
					} else {
						disk.tight.Store(true)
					}
					response := s.AdminDo(admin.Options{}, http.MethodPost, jobs+"/messages/redrive?all=true&to="+dead)
					if !stored && !strings.Contains(response.Body.String(), "disk is full") {
						t.Errorf("the redrive got status %d: %s", response.Code, response.Body)
					}
					testcheck.Elapse(15 * time.Second)
					release()
					s.WantDrained(jobs, left...)

					disk.tight.Store(false)
					testcheck.Elapse(time.Minute)
					s.WantDrained(dead, moved...)
				})
			})
		}
	}
}
