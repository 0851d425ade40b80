package operations_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
	"sqsgate/topicd/store"
)

// restorable is a gateway whose topic server can be backed up and restored.
type restorable struct {
	*teststack.Stack
	t      *testing.T
	server *testserver.Server
}

func runRestorable(t *testing.T, test func(t *testing.T, r *restorable)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{FS: vfs.NewMem(), DataDir: "data", Profile: testserver.NoProfile})
		r := &restorable{t: t, server: server}
		r.startGateway()
		test(t, r)
	})
}

func (r *restorable) startGateway() {
	r.Stack = teststack.New(r.t, teststack.Options{SharedServer: r.server, Log: new(testcheck.Log)})
}

func (r *restorable) backUp() []byte {
	checkpoint, err := r.server.Checkpoint(r.t.Context())
	testcheck.Must(r.t, err)
	var archive bytes.Buffer
	testcheck.Must(r.t, errors.Join(checkpoint.Archive(&archive), checkpoint.Close()))
	return archive.Bytes()
}

// restore stops everything for the given time, and then starts it on a backup.
func (r *restorable) restore(backup []byte, after time.Duration) {
	disk := vfs.NewMem()
	open := func() (io.Reader, error) { return bytes.NewReader(backup), nil }
	_, err := store.ReceiveBackup(r.t.Context(), store.Options{FS: disk, Dir: "data"}, open)
	testcheck.Must(r.t, err)
	r.restartOn(disk, after)
}

// restartOn is like restore for a disk. If that is nil, the server keeps its disk.
func (r *restorable) restartOn(disk vfs.FS, after time.Duration) {
	testcheck.Must(r.t, errors.Join(r.Pool.Close(r.t.Context()), r.Consumer.Close(r.t.Context())))
	r.StopCatalog()
	testcheck.Must(r.t, r.server.Close())

	testcheck.Sleep(after)
	r.server.Restart(disk)
	r.startGateway()
}

// send sends a message in one group, with its body as the deduplication ID of a FIFO queue.
func (r *restorable) send(queue, body string) object {
	params := object{"QueueUrl": queue, "MessageBody": body}
	if strings.HasSuffix(queue, ".fifo") {
		params["MessageGroupId"] = "g"
		params["MessageDeduplicationId"] = strings.ReplaceAll(body, " ", "-")
	}
	return r.Call("SendMessage", params)
}

// receive returns the visible messages by body, and leaves them in flight.
func (r *restorable) receive(queue string) map[string]object {
	messages := map[string]object{}
	for _, m := range r.Receive(queue, object{"AttributeNames": []string{"All"}}) {
		messages[teststack.Text(m["Body"])] = m
	}
	return messages
}

// identities checks that messages have different IDs, and that their sequence numbers rise.
type identities struct {
	t      *testing.T
	bodies map[any]string // by ID
	last   big.Int
}

func (i *identities) note(body string, id, sequence any) {
	i.t.Helper()
	if earlier, repeated := i.bodies[id]; repeated {
		i.t.Errorf("%q has the ID of %q", body, earlier)
	}
	i.bodies[id] = body
	if sequence == nil {
		return
	}

	number, ok := new(big.Int).SetString(teststack.Text(sequence), 10)
	if !ok || number.Cmp(&i.last) <= 0 || number.BitLen() > 128 {
		i.t.Fatalf("%q has the sequence number %v, want one of 128 bits above %v", body, sequence, &i.last)
	}
	i.last.Set(number)
}

func TestRestoreRepeatsNoIdentity(t *testing.T) {
	runRestorable(t, func(t *testing.T, r *restorable) {
		queues := []string{"q", "q.fifo", "late.fifo"}
		r.CreateQueue("q", object{"YdbMaxActivePartitions": "8"})
		r.CreateQueue("q.fifo", object{"FifoQueue": "true", "YdbMaxActivePartitions": "8"})
		seen := map[string]*identities{}
		sent := map[string]object{} // by body
		send := func(queue, name string) {
			body := queue + " " + name
			sent[body] = r.send(queue, body)
			if seen[queue] == nil {
				seen[queue] = &identities{t: t, bodies: map[any]string{}, last: *big.NewInt(-1)}
			}
			seen[queue].note(body, sent[body]["MessageId"], sent[body]["SequenceNumber"])
		}

		// Each round creates the same queue, makes the same split, and so uses the same offsets.
		round := func(name string) {
			r.CreateQueue("late.fifo", object{"FifoQueue": "true", "YdbMaxActivePartitions": "8"})
			for _, queue := range queues {
				send(queue, name+" in the parent")
				testcheck.Must(t, r.server.Control.Split("/local/"+queue, 0))
				send(queue, name+" in a child")
			}
		}

		send("q", "saved")
		send("q.fifo", "saved")
		first := r.backUp()
		round("lost")
		r.restore(first, time.Second)
		round("lost again")
		r.restore(first, time.Second)
		round("kept")

		second := r.backUp()
		for _, name := range []string{"lost at last", "last"} {
			r.restore(second, time.Second)
			for _, queue := range queues {
				send(queue, name)
			}
		}
		r.restartOn(nil, time.Second)

		for _, body := range []string{"q.fifo saved", "q.fifo last"} {
			got, want := r.send("q.fifo", body), sent[body]
			if got["MessageId"] != want["MessageId"] || got["SequenceNumber"] != want["SequenceNumber"] {
				t.Errorf("the retry of %q returned %v, want %v", body, got, want)
			}
		}
		send("q.fifo", "lost at last") // The retry of a lost message is a new message.

		for queue, want := range map[string][]string{
			"q":         {"saved", "kept in the parent", "kept in a child", "last"},
			"q.fifo":    {"saved", "kept in the parent", "kept in a child", "last", "lost at last"},
			"late.fifo": {"kept in the parent", "kept in a child", "last"},
		} {
			r.WantVisible(queue, len(want))
			for _, m := range r.PeekMessages(queue + "/messages").Messages {
				if _, known := seen[queue].bodies[m.ID]; !known {
					t.Errorf("the admin API shows the ID %s, which no send to %s has returned", m.ID, queue)
				}
			}
			r.wantAsSent(queue, want, sent)
		}
	})
}

// wantAsSent drains a queue, and checks that it has the named messages, with the IDs that their sends returned.
func (r *restorable) wantAsSent(queue string, names []string, sent map[string]object) {
	r.t.Helper()
	got := map[string]object{}
	for messages := r.receive(queue); len(messages) > 0; messages = r.receive(queue) {
		for body, m := range messages {
			got[body] = m
			r.Call("DeleteMessage", object{"QueueUrl": queue, "ReceiptHandle": m["ReceiptHandle"]})
		}
	}
	if len(got) != len(names) {
		r.t.Errorf("%s has %d messages, want %q", queue, len(got), names)
	}

	for _, name := range names {
		body := queue + " " + name
		m := got[body]
		if m["MessageId"] != sent[body]["MessageId"] || teststack.Nested(m, "Attributes")["SequenceNumber"] != sent[body]["SequenceNumber"] {
			r.t.Errorf("%q was received as %v, but sent as %v", body, m, sent[body])
		}
	}
}

func TestRestoreKeepsOnlyTheHandlesOfSavedMessages(t *testing.T) {
	for _, queue := range []string{"q", "q.fifo"} {
		for _, shards := range []int{1, 3} {
			t.Run(fmt.Sprint(queue, " ", shards), func(t *testing.T) {
				runRestorable(t, func(_ *testing.T, r *restorable) {
					r.CreateQueue(queue, teststack.Sharded(queue, shards, "VisibilityTimeout", "600"))
					take := func(body string) object {
						params := object{"QueueUrl": queue, "MessageBody": body, "MessageGroupId": teststack.GroupInShard(shards-1, shards)}
						if queue == "q.fifo" {
							params["MessageDeduplicationId"] = body
						}
						r.Call("SendMessage", params)
						return object{"QueueUrl": queue, "ReceiptHandle": r.receive(queue)[body]["ReceiptHandle"], "VisibilityTimeout": 0}
					}

					saved := take("saved")
					backup := r.backUp()
					r.Call("DeleteMessage", saved)
					lost := []object{take("lost")}

					for range 2 {
						r.restore(backup, time.Second)
						r.Call("DeleteMessage", saved)
						fresh := take("new")
						for _, handle := range lost {
							r.WantError("DeleteMessage", handle, http.StatusBadRequest, "")
							r.WantError("ChangeMessageVisibility", handle, http.StatusBadRequest, "")
						}

						r.restartOn(nil, time.Second)
						r.Call("ChangeMessageVisibility", fresh)
						r.WantDrained(queue, "new")
						lost = append(lost, fresh)
					}
				})
			})
		}
	}
}

// An operator has selected a message, and confirms its deletion only after a restore.
func TestRestoreRejectsAnEarlierSelection(t *testing.T) {
	runRestorable(t, func(t *testing.T, r *restorable) {
		r.CreateQueue("q", nil)
		backup := r.backUp()
		r.send("q", "lost")
		selected := r.PreviewPositions("q", admin.MessageQuery{})

		r.restore(backup, time.Second)
		r.send("q", "new")
		if w := r.AdminDo(admin.Options{}, http.MethodPost, "q/messages/delete?positions="+selected[0]); w.Code != http.StatusBadRequest {
			t.Fatalf("the deletion returned %d %s, want 400", w.Code, w.Body)
		}

		selected = r.PreviewPositions("q", admin.MessageQuery{})
		r.WantEdit("q", "delete?positions="+selected[0], admin.EditResult{Matched: 1, Changed: 1})
	})
}

func TestRestoreRepeatsNoIdentityOfDeadLettersAndPublications(t *testing.T) {
	runRestorable(t, func(t *testing.T, r *restorable) {
		jobs, dead := r.CreateWithDeadLetters(".fifo", 1)
		r.CreateQueue("inbox.fifo", object{"FifoQueue": "true"})
		r.SubscribeRaw(r.CreateSNSTopic("news.fifo", nil), "inbox.fifo", "RawMessageDelivery", "false")
		backup := r.backUp()

		letters := &identities{t: t, bodies: map[any]string{}}
		publications := &identities{t: t, bodies: map[any]string{}, last: *big.NewInt(-1)}
		for _, body := range []string{"a", "b", "c"} {
			sent := r.send(jobs, body)
			r.FailAll(jobs)
			letter := r.receive(dead)[body]
			if letter["MessageId"] != sent["MessageId"] {
				t.Errorf("the dead letter %q is %v, but was sent as %v", body, letter, sent)
			}
			letters.note(body, letter["MessageId"], nil)

			published := r.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+"news.fifo",
				"Message", body, "MessageGroupId", "g", "MessageDeduplicationId", body)
			var notification object
			for text := range r.receive("inbox.fifo") {
				testcheck.Must(t, json.Unmarshal([]byte(text), &notification))
			}
			publications.note(body, notification["MessageId"], notification["SequenceNumber"])
			for _, field := range []string{"MessageId", "SequenceNumber"} {
				if got := published.Text(field); got != notification[field] {
					t.Errorf("Publish returned the %s %s, but the queue got %v", field, got, notification[field])
				}
			}

			r.restore(backup, time.Second)
		}
	})
}

const (
	restorePeriod = 10 * time.Minute
	// backupAge exceeds every retention period of the queues and their topics.
	backupAge = 4 * time.Hour
)

func (r *restorable) createShortLived(names ...string) {
	for _, name := range names {
		r.CreateQueue(name, teststack.Sharded(name, 1, "MessageRetentionPeriod", "600", "YdbTopicRetentionSeconds", "3600"))
	}
}

func TestOldBackupGivesItsMessagesOnePeriod(t *testing.T) {
	runRestorable(t, func(t *testing.T, r *restorable) {
		queues := []string{"open", "open.fifo", "closed", "raised", "late", "later"}
		r.createShortLived(queues...)
		for _, queue := range queues {
			r.send(queue, "expired")
		}
		testcheck.Sleep(restorePeriod - time.Minute)
		for _, queue := range queues {
			r.send(queue, "a")
			r.send(queue, "b")
		}
		testcheck.Sleep(2 * time.Minute)

		// The second backup holds the messages of the first, which are long past their period.
		r.restore(r.backUp(), backupAge)
		testcheck.Sleep(restorePeriod / 2)
		r.restore(r.backUp(), backupAge)

		r.Call("SetQueueAttributes", teststack.SetAttributesParams("raised", object{"MessageRetentionPeriod": "1209600"}))
		r.restartOn(nil, restorePeriod/2)
		if got := r.DescribeQueue("closed"); got.Counts.Waiting != 2 || len(got.Warnings) > 0 {
			t.Errorf("the closed queue has %+v and the warnings %q, want 2 messages and none", got.Counts, got.Warnings)
		}
		r.WantFound("closed", "", "a", "b")
		r.Receive("later", object{"VisibilityTimeout": 0})

		testcheck.Sleep(restorePeriod/2 - 30*time.Second)
		for _, queue := range []string{"open", "open.fifo", "closed"} {
			r.WantVisible(queue, 2)
			r.WantDrained(queue, "a", "b")
		}
		r.WantVisible("later", 2)

		testcheck.Sleep(time.Minute)
		for _, queue := range []string{"late", "later"} {
			r.WantVisible(queue, 0)
			r.WantDrained(queue)
		}
		r.WantDrained("raised", "a", "b")
	})
}

func TestRestartDoesNotExtendRetention(t *testing.T) {
	runRestorable(t, func(_ *testing.T, r *restorable) {
		r.createShortLived("q")
		r.send("q", "a")
		r.backUp()
		r.restartOn(nil, restorePeriod)
		r.WantDrained("q")
	})
}

func TestOldBackupKeepsDeadLettersAndPublications(t *testing.T) {
	runRestorable(t, func(t *testing.T, r *restorable) {
		r.createShortLived("dead")
		r.CreateQueue("jobs", teststack.RedriveTo("dead"))
		r.send("jobs", "failed before")
		r.FailAll("jobs")
		r.send("jobs", "failed after")

		r.CreateQueue("inbox", nil)
		topic := r.CreateSNSTopic("news", nil)
		r.SubscribeRaw(topic, "inbox", "MessageRetentionPeriod", "600")
		testcheck.Must(t, r.Consumer.Close(t.Context())) // Nothing is delivered any more.
		r.Publish(topic, "a", "b")
		if stored := r.ReadRecords("/local/inbox", 0); len(stored) > 0 {
			t.Fatalf("%d publications were delivered before the backup", len(stored))
		}

		r.restore(r.backUp(), backupAge)
		testcheck.Sleep(restorePeriod / 2)
		r.FailAll("jobs")
		r.WantDrained("dead", "failed before", "failed after")
		if got := r.Drain("inbox"); !slices.Equal(got, []string{"a", "b"}) {
			t.Errorf("the subscription delivered %q, want a and b", got)
		}
	})
}
