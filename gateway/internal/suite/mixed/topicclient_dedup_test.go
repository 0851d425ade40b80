package mixed_test

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

var libraryProfiles = []topicd.Profile{topicd.ProfileNewest, topicd.Profile251, topicd.ProfileCloud}

func (l library) writeWithID(group, id, body string) {
	l.T.Helper()
	testcheck.Must(l.T, l.writer.Write(l.T.Context(), topicclient.Message{GroupID: group, DeduplicationID: id, Body: []byte(body)}))
}

func TestLibrarysIDDropsNoEventOfAnotherGroup(t *testing.T) {
	t.Parallel()
	for _, profile := range libraryProfiles {
		for _, scope := range []string{"queue", "messageGroup"} {
			runLibrary(t, teststack.Options{Profile: profile}, topicclient.Zstd, object{"DeduplicationScope": scope}, func(_ *testing.T, l library) {
				l.writeWithID("a", "1", "first")
				l.writeWithID("b", "1", "other group")
				l.writeWithID("a", "1", "repetition")
				l.wantByGroup(map[string][]string{"a": {"first"}, "b": {"other group"}})
			})
		}
	}
}

func (l library) sendWithID(group, id, body string) {
	l.T.Helper()
	l.Call("SendMessage", object{"QueueUrl": l.url, "MessageGroupId": group, "MessageDeduplicationId": id, "MessageBody": body})
}

func TestWriteThatRepeatsASendOfItsGroupIsADuplicate(t *testing.T) {
	t.Parallel()
	testRepetition(t, library.sendWithID, library.writeWithID)
}

func TestSendThatRepeatsAWriteOfItsGroupIsADuplicate(t *testing.T) {
	t.Parallel()
	testRepetition(t, library.writeWithID, library.sendWithID)
}

// storeWithID stores a message through one of the two APIs.
type storeWithID func(l library, group, id, body string)

func testRepetition(t *testing.T, store, repeat storeWithID) {
	t.Helper()
	sent := map[string][]string{"a": {"sent"}}
	// Each step says whether it has received the original.
	for name, between := range map[string]func(*testing.T, *library) bool{
		"nothing": func(*testing.T, *library) bool { return false },
		"receive": func(_ *testing.T, l *library) bool {
			l.wantByGroup(sent)
			return true
		},
		"rescoped": func(_ *testing.T, l *library) bool {
			l.Call("SetQueueAttributes", object{"QueueUrl": l.url, "Attributes": object{"DeduplicationScope": "messageGroup"}})
			return false
		},
		"restart": func(t *testing.T, l *library) bool {
			t.Helper()
			l.wantByGroup(sent)
			l.Stack = l.Restart(t, l.server)
			return true
		},
		"split": func(t *testing.T, l *library) bool {
			t.Helper()
			testcheck.Must(t, l.Control.Split(libraryTopic, 0))
			testcheck.Elapse(time.Minute)
			return false
		},
	} {
		for _, scope := range []string{"queue", "messageGroup"} {
			t.Run(name+"/"+scope, func(t *testing.T) {
				runLibrary(t, teststack.Options{}, topicclient.Zstd, object{"DeduplicationScope": scope}, func(t *testing.T, l library) {
					store(l, "a", "1", "sent")
					want := map[string][]string{"a": {"sent", "five minutes later"}, "b": {"other group"}}
					if between(t, &l) {
						want["a"] = want["a"][1:]
					}

					l.writeWithID("b", "1", "other group")
					repeat(l, "a", "1", "repetition")
					testcheck.Elapse(5 * time.Minute)
					repeat(l, "a", "1", "five minutes later")
					l.wantByGroup(want)
				})
			})
		}
	}
}

// bothDirections calls test for a send that a write repeats, and for a write that a send repeats.
func bothDirections(test func(store, repeat storeWithID)) {
	test(library.sendWithID, library.writeWithID)
	test(library.writeWithID, library.sendWithID)
}

func TestPurgeClearsAnIDForTheOtherAPI(t *testing.T) {
	t.Parallel()
	bothDirections(func(store, repeat storeWithID) {
		runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(_ *testing.T, l library) {
			store(l, "a", "1", "purged")
			testcheck.Elapse(time.Second)
			l.Receive(l.url, nil)
			l.Call("PurgeQueue", object{"QueueUrl": l.url})
			testcheck.Elapse(time.Second)
			repeat(l, "a", "1", "stored again")
			l.wantByGroup(map[string][]string{"a": {"stored again"}})
		})
	})
}

// The originals are loaded first, so that each repetition is looked up in another partition's state.
func TestRepetitionThroughTheOtherAPIIsDroppedInEveryPartition(t *testing.T) {
	t.Parallel()
	bothDirections(func(store, repeat storeWithID) {
		runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
			for generation := range 3 {
				want := map[string][]string{}
				for i := range 12 {
					group := fmt.Sprint("customer-", i)
					store(l, group, fmt.Sprint(generation, "-", i), "original")
					want[group] = []string{"original"}
				}
				l.wantByGroup(want)

				l.Stack = l.Restart(t, l.server)
				testcheck.Must(t, l.Control.Split(libraryTopic, int64(generation)))
				testcheck.Elapse(time.Minute)
				for i := range 12 {
					repeat(l, fmt.Sprint("customer-", i), fmt.Sprint(generation, "-", i), "repetition")
				}
				l.wantByGroup(map[string][]string{})
			}
		})
	})
}

func TestSendRepeatsAWriteForEveryQueueOfTheTopicButOnlyInItsGroup(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{}, func(_ *testing.T, l library) {
		second, subscriber := l, l
		second.url = l.CreateQueue(libraryQueue+"@billing.fifo", object{"FifoQueue": "true"})
		subscriber.url = l.CreateQueue("audit.fifo", object{"FifoQueue": "true"})
		l.SubscribeRaw(l.CreateSNSTopic("feed.fifo", teststack.Attributes{"YdbTopic": libraryQueue}), "audit.fifo")

		l.writeWithID("a", "1", "written")
		l.writeWithID("a", "2", "written")
		l.sendWithID("a", "1", "repetition")
		second.sendWithID("a", "1", "repetition")
		l.sendWithID("b", "2", "other group")
		for _, reader := range []library{l, second, subscriber} {
			reader.wantByGroup(map[string][]string{"a": {"written", "written"}, "b": {"other group"}})
		}
	})
}

func TestEveryReaderOfATopicJudgesTheLibrarysIDsByGroup(t *testing.T) {
	t.Parallel()
	for _, receivedFirst := range []bool{false, true} {
		runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{"DeduplicationScope": "messageGroup"}, func(_ *testing.T, l library) {
			second, subscriber := l, l
			second.url = l.CreateQueue(libraryQueue+"@billing.fifo", object{"FifoQueue": "true"})
			subscriber.url = l.CreateQueue("audit.fifo", object{"FifoQueue": "true"})
			l.SubscribeRaw(l.CreateSNSTopic("feed.fifo", teststack.Attributes{"YdbTopic": libraryQueue}), "audit.fifo")
			wantEverywhere := func(want map[string][]string) {
				for _, reader := range []library{l, second, subscriber} {
					reader.wantByGroup(want)
				}
			}

			l.sendWithID("a", "1", "sent")
			second.sendWithID("d", "2", "sent to the second queue")
			want := map[string][]string{"a": {"sent"}, "d": {"sent to the second queue"}}
			if receivedFirst {
				wantEverywhere(want)
				clear(want)
			}
			for _, group := range []string{"a", "b", "c", "b"} {
				l.writeWithID(group, "1", "written")
			}
			want["b"] = []string{"written"}
			want["c"] = []string{"written"}
			wantEverywhere(want)
		})
	}
}

func TestReplaySendsNoRepetitionThatTheQueueHasDropped(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.RunTasks()
		l.writeWithID("a", "1", "first")
		testcheck.Elapse(4 * time.Minute)
		l.writeWithID("a", "1", "repetition")
		l.writeWithID("a", "2", "second")
		testcheck.Elapse(4 * time.Minute)
		l.writeWithID("a", "1", "reused")
		testcheck.Elapse(6 * time.Minute)
		l.writeWithID("a", "3", "last")
		want := map[string][]string{"a": {"first", "second", "reused", "last"}}
		l.wantByGroup(want)
		until := time.Now().Format(time.RFC3339Nano)
		testcheck.Elapse(time.Second)

		for range 2 {
			l.AdminCall(http.MethodPost, libraryQueue+"/replays?until="+url.QueryEscape(until), new(admin.Replay))
			l.AwaitReplay(libraryQueue)
			l.wantByGroup(want)
			l.Stack = l.Restart(t, l.server)
			l.RunTasks()
		}
	})
}

func TestLibraryDeduplicationHoldsAcrossSplitsForFiveMinutes(t *testing.T) {
	t.Parallel()
	for _, profile := range libraryProfiles {
		for _, receivedFirst := range []bool{false, true} {
			runLibrary(t, teststack.Options{Profile: profile}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
				want := map[string][]string{"a": {"paid"}}
				l.writeWithID("a", "1", "paid")
				if receivedFirst {
					l.wantByGroup(want)
					want["a"] = nil
				}

				for partition := range int64(3) {
					testcheck.Must(t, l.Control.Split(libraryTopic, partition))
					testcheck.Elapse(time.Minute)
					l.writeWithID("a", "1", "repetition")
					l.writeWithID("a", fmt.Sprint("split-", partition), "packed")
					want["a"] = append(want["a"], "packed")
				}
				testcheck.Elapse(2 * time.Minute)
				l.writeWithID("a", "1", "five minutes later")
				want["a"] = append(want["a"], "five minutes later")
				l.wantByGroup(want)
			})
		}
	}
}

func TestPurgeClearsTheLibrarysDeduplicationIDs(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{Profile: topicd.ProfileNewest}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.writeWithID("a", "1", "purged")
		l.Receive(l.url, nil)
		testcheck.Must(t, l.Control.Split(libraryTopic, 0))
		testcheck.Elapse(10 * time.Second)
		l.Call("PurgeQueue", object{"QueueUrl": l.url})
		testcheck.Elapse(time.Second)

		l.writeWithID("a", "1", "after the purge")
		l.writeWithID("a", "1", "repetition")
		l.wantByGroup(map[string][]string{"a": {"after the purge"}})
	})
}

// YDB accepts only about 500 of its own deduplication IDs per second and partition.
func TestDeduplicationIDsDoNotLimitTheLibrarysRate(t *testing.T) {
	t.Parallel()
	opts := teststack.WithQuotas(0)
	opts.Profile = topicd.ProfileNewest
	runLibrary(t, opts, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		events := make([]topicclient.Message, 4000)
		for i := range events {
			events[i] = topicclient.Message{GroupID: "a", DeduplicationID: fmt.Sprint(i)}
		}
		testcheck.Must(t, l.writer.Write(l.within(time.Second), events...))
	})
}
