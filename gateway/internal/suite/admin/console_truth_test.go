package admin_test

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// wantNo checks that a page shows none of the texts.
func wantNo(t *testing.T, page string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if got := teststack.PageText(page); strings.Contains(got, text) {
			t.Errorf("the page shows %q: %.1500s", text, got)
		}
	}
}

// addPlainConsumer adds a consumer without an availability period to the topic of q, and dropConsumer drops it.
func addPlainConsumer(s *teststack.Stack, name string) {
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", AddConsumers: []*Ydb_Topic.Consumer{{Name: name}}})
}

func dropConsumer(s *teststack.Stack, name string) {
	s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/q", DropConsumers: []string{name}})
}

// openDialog loads the facts of the dialog "delete" or "purge" of the queue q, and returns its completed form.
func openDialog(v *teststack.Browser, dialog string) url.Values {
	v.T.Helper()
	path := "/ui/" + strings.TrimPrefix(v.Attribute("/ui/queues/q", `id="`+dialog+`-facts" hx-get`), "./")
	_, facts, _ := strings.Cut(v.WantPage(http.StatusOK, path), `id="`+dialog+`-facts"`)
	facts, _, _ = strings.Cut(facts, "</div>")
	return url.Values{"do": {dialog}, "confirm": {"q"}, "csrf": {v.CSRF()}, "losses": valuesOf(facts, "losses")}
}

func TestConfirmationFailsIfMoreWouldBeLost(t *testing.T) {
	t.Parallel()
	recreate := func(s *teststack.Stack) {
		s.Call("DeleteQueue", object{"QueueUrl": "q"})
		s.Send(s.CreateQueue("q", nil), "m")
	}
	addSource := func(s *teststack.Stack) { s.CreateQueue("jobs", teststack.RedriveTo("q")) }
	subscribe := func(s *teststack.Stack) { s.SubscribeRaw(s.CreateSNSTopic("events", nil), "q") }
	for name, c := range map[string]struct {
		dialog    string
		meanwhile func(*teststack.Stack)
	}{
		"the last reader is dropped":  {"delete", func(s *teststack.Stack) { dropConsumer(s, "ledger") }},
		"it is a dead-letter queue":   {"delete", addSource},
		"it is subscribed":            {"delete", subscribe},
		"another queue to be deleted": {"delete", recreate},
		"another queue to be purged":  {"purge", recreate},
		"less can be replayed": {"purge", func(s *teststack.Stack) {
			s.Call("SetQueueAttributes", teststack.SetAttributesParams("q", object{"MessageRetentionPeriod": "600"}))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
				s.Send(s.CreateQueue("q", nil), "m")
				addPlainConsumer(s, "ledger")
				v := s.OpenConsole(console.Options{})
				form := openDialog(v, c.dialog)
				c.meanwhile(s)

				page := v.Request(http.StatusBadRequest, "/ui/queues/q", form).Body.String()
				text := teststack.PageText(page)
				if !strings.Contains(text, "has changed since this dialog was opened") {
					t.Errorf("the page does not say why nothing was deleted: %s", text)
				}
				s.WantVisible("q", 1)
				v.Request(http.StatusSeeOther, "/ui/queues/q", openDialog(v, c.dialog))
			})
		})
	}
}

func TestDeletionGoesOnIfLessIsLost(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		v := s.OpenConsole(console.Options{})
		form := openDialog(v, "delete")
		addPlainConsumer(s, "ledger")
		page := v.WantPage(http.StatusOK, "/ui/queues/q", "can still read the messages")
		wantNo(t, page, "all its messages are deleted")

		v.Request(http.StatusSeeOther, "/ui/queues/q", form)
		s.WantConsumers("/local/q", "ledger")
	})
}

func TestReplayedDeadLetterKeepsItsSource(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{"", ".fifo"} {
		teststack.RunWithTasks(t, teststack.Options{}, new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
			jobs, dead := s.CreateWithDeadLetters(suffix, 1)
			audit, other := jobs+"@audit", "other"+suffix
			s.CreateQueue(audit, teststack.Sharded(jobs, 1))
			s.CreateQueue(other, teststack.Sharded(other, 1))
			wantBoth := func(queue string) { // Their groups differ, so they have no order.
				t.Helper()
				if got := slices.Sorted(slices.Values(s.Drain(queue))); !slices.Equal(got, []string{"a", "b!"}) {
					t.Errorf("%s received %q, want a and b!", queue, got)
				}
			}
			testcheck.Elapse(time.Minute)
			s.SendGrouped(jobs, "a", "b!")
			wantBoth(audit)
			s.FailAll(jobs)
			letters := s.PeekMessages(dead + "/messages").Messages
			wantBoth(dead)
			testcheck.Elapse(time.Minute)

			replay := func(to string) []operator.Message {
				s.AdminCall(http.MethodPost, dead+"/replays?all=true&to="+to, new(admin.Replay))
				s.AwaitReplay(dead)
				copies := s.PeekMessages(to + "/messages").Messages
				if len(copies) != 2 {
					t.Fatalf("%s has %d copies, want 2", to, len(copies))
				}
				return copies
			}
			for _, m := range replay(other) {
				if m.DeadLetterSource != "" || m.ReceiveCount != 0 {
					t.Errorf("the copy in another queue is %+v, want no provenance", m)
				}
			}
			for i, m := range replay(dead) {
				was := letters[i]
				keepsSource := m.DeadLetterSource == jobs && m.DeadLetterReason == was.DeadLetterReason
				isNew := m.ID != was.ID && m.Sent > was.Arrived
				if !keepsSource || !isNew || m.ReceiveCount != 1 {
					t.Errorf("the copy is %+v, want a new message with the source of %+v", m, was)
				}
			}

			s.StartMove(dead, "", 0)
			s.WantMove(dead, "COMPLETED 2/2", teststack.SleepSecond)
			wantBoth(jobs)
			s.WantDrained(audit)
		})
	}
}

func TestWaitingRedriveSaysWhy(t *testing.T) {
	t.Parallel()
	teststack.RunWithTasks(t, teststack.Options{}, new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
		jobs, dead := s.CreateWithDeadLetters(".fifo", 1)
		s.SendGrouped(dead, "a1", "a2")
		held := s.Receive(dead, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 600})[0]
		v := s.OpenConsole(console.Options{})
		path := "/ui/queues/" + dead + "/dead-letters"
		v.WantPage(http.StatusOK, path,
			"This tries to move the 1 message waiting",
			"It does not move the 1 message in flight. It waits until",
			"To include it, release it first.")

		s.StartMove(dead, jobs, 0)
		testcheck.Elapse(10 * time.Second)
		v.WantPage(http.StatusOK, path, "0 of 1 moved",
			"The task waits for 1 message that is delayed, or blocked in a FIFO group.",
			"It does not move the 1 message that is in flight.")

		s.Call("DeleteMessage", object{"QueueUrl": dead, "ReceiptHandle": held["ReceiptHandle"]})
		s.WantMove(dead, "COMPLETED 1/1", teststack.SleepSecond)
		wantNo(t, v.WantPage(http.StatusOK, path), "waits for", "does not move")
	})
}

func TestRedriveSaysWhatItLeavesInFlight(t *testing.T) {
	t.Parallel()
	teststack.RunWithTasks(t, teststack.Options{}, new(testcheck.Log), func(_ *testing.T, s *teststack.Stack) {
		jobs, dead := s.CreateWithDeadLetters("", 1)
		s.Send(dead, "held", "moved")
		s.Receive(dead, object{"MaxNumberOfMessages": 1, "VisibilityTimeout": 600})
		s.Call("SendMessage", object{"QueueUrl": dead, "MessageBody": "late", "DelaySeconds": 30})
		v := s.OpenConsole(console.Options{})

		s.StartMove(dead, jobs, 0)
		testcheck.Elapse(10 * time.Second)
		v.WantPage(http.StatusOK, "/ui/queues/dead/dead-letters", "The task waits for 1 message that is delayed")
		s.WantMove(dead, "COMPLETED 2/2", teststack.SleepSecond)
		v.WantPage(http.StatusOK, "/ui/queues/dead/dead-letters",
			"The queue has 1 message in flight. A redrive does not move messages in flight.")
	})
}

func TestSearchCountsEachUnreadableBodyOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		f.All[0].CreateQueue("q", object{"YdbMinActivePartitions": "2"})
		custom := codec.Record{Codec: 10_001, Data: []byte("opaque")}
		for partition := range int64(2) {
			var records []codec.Record
			for range 20 + partition {
				records = append(records, custom, teststack.TextRecord("hit"))
			}
			f.All[0].WriteRecords("/local/q", partition, fmt.Sprint("writer", partition), records...)
		}

		for _, s := range f.All {
			for _, query := range []string{"limit=3", "limit=1000", "limit=3&newest=true", "limit=1000&newest=true"} {
				var found, unreadable int64
				var page admin.MessageList
				for range 100 {
					page = s.PeekMessages("q/messages?contains=hit&" + query + "&page_token=" + page.NextPageToken)
					found += int64(len(page.Messages))
					unreadable += page.Unreadable
					if page.NextPageToken == "" {
						break
					}
				}
				if found != 41 || unreadable != 41 {
					t.Errorf("%s finds %d messages and %d unreadable ones, want 41 of each", query, found, unreadable)
				}
			}
		}

		const note = "The search could not read the body of 41 messages"
		v := f.All[0].OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/queues/q/messages?contains=absent", note, "No message matches")
		v.WantPage(http.StatusOK, v.RedirectOf("/ui/queues/q/messages/delete?contains=hit"), note)
		v.WantPage(http.StatusOK, v.RedirectOf("/ui/queues/q/messages/export?contains=hit"), note)
		second := v.Attribute("/ui/queues/q/messages?contains=hit", `rel="next" href`)
		v.WantPage(http.StatusOK, "/ui/"+strings.TrimPrefix(second, "./"), note, "41 messages matched.")
		wantNo(t, v.WantPage(http.StatusOK, "/ui/queues/q/messages?contains=opaque"), "could not read")
	})
}

func TestErrorsGiveNoAdviceThatCannotWork(t *testing.T) {
	t.Parallel()
	teststack.RunWithTasks(t, teststack.Options{}, new(testcheck.Log), func(t *testing.T, s *teststack.Stack) {
		s.Send(s.CreateQueue("q", nil), "1", "2", "3")
		s.CreateQueue("target", nil)
		s.Drain("q")
		v := s.OpenConsole(console.Options{})
		refused := func(path string, form url.Values, want string) string {
			form.Set("csrf", v.CSRF())
			page := v.Request(http.StatusBadRequest, path, form).Body.String()
			if !strings.Contains(page, want+"</p>") {
				t.Errorf("no error ends with %q: %s", want, teststack.PageText(page))
			}
			return page
		}

		var replay admin.Replay
		s.AdminCall(http.MethodPost, "q/replays?all=true&to=target&rate=1", &replay)
		s.Call("DeleteQueue", object{"QueueUrl": "target"})
		s.AwaitReplay("q")
		wantNo(t, v.WantPage(http.StatusOK, "/ui/queues/q/replay", "The destination no longer exists."), "source queue")
		cancel := url.Values{"do": {"cancel-replay"}, "task": {replay.ID}}
		refused("/ui/queues/q/replay", cancel, "The replay is not running.")

		s.Send("q", "4")
		path := v.RedirectOf("/ui/queues/q/messages/delete?contains=4")
		positions := valuesOf(steps(v, path), "positions")
		s.Call("DeleteQueue", object{"QueueUrl": "q"})
		s.CreateQueue("q", nil)
		change := url.Values{"do": {"change"}, "positions": positions}
		refused(path, change, "created again after this page was loaded. Search again.")
	})
}

func TestRefusedPreviewsLeadBack(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", nil)
		s.WriteRecords("/local/q", 0, "shop", teststack.GzipRecord(t, make([]byte, operator.MaxBodyLimit+1)))
		s.Drain("q")
		v := s.OpenConsole(console.Options{})

		preview := v.RedirectOf("/ui/queues/q/messages/replay?partition=9&back=./queues/q/replay")
		refused := v.WantPage(http.StatusBadRequest, preview)
		if !strings.Contains(refused, `href="./queues/q/replay">Back<`) {
			t.Errorf("the refused preview has no way back: %s", teststack.PageText(refused))
		}

		preview = v.RedirectOf("/ui/queues/q/messages/export?state=deleted")
		export := v.WantPage(http.StatusOK, preview, "Show the message")
		link, _, _ := strings.Cut(export, `">Show the message`)
		v.WantPage(http.StatusOK, "/ui/"+link[strings.LastIndex(link, `"./`)+3:], "1 message matched.")
	})
}
