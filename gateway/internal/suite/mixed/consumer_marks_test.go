package mixed_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/console"
	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

const lookedUpLedger = libraryQueue + "@ledger"

func (l library) openLedger(opts topicclient.ReaderOptions) (*topicclient.Reader, error) {
	opts.Driver = l.db
	opts.Topic = libraryQueue
	opts.Consumer = "ledger"
	return topicclient.OpenReader(l.T.Context(), opts)
}

// wantLedger checks what the reader "ledger" gets in a few seconds.
func (l library) wantLedger(t *testing.T, opts topicclient.ReaderOptions, want ...string) {
	t.Helper()
	reader, err := l.openLedger(opts)
	testcheck.Must(t, err)
	defer testcheck.Elapse(time.Second) // The server notices the end of the session.
	defer closeSDK(t, reader)

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	var got []string
	for m, err := range reader.Messages(ctx) {
		if ctx.Err() != nil {
			break
		}
		testcheck.Must(t, err)
		got = append(got, string(m.Body))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the reader has got %q, want %q", got, want)
	}
}

func (l library) addLedgerInYDB() {
	l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: libraryTopic, AddConsumers: []*Ydb_Topic.Consumer{{Name: "ledger"}}})
}

func (l library) sendInOrder(bodies ...string) {
	for _, body := range bodies {
		l.Call("SendMessage", object{"QueueUrl": l.url, "MessageBody": body, "MessageGroupId": "g"})
	}
}

func TestReaderGetsOnlyTheCopiesWhoseOriginalsItMayHaveMissed(t *testing.T) {
	t.Parallel()
	adding := topicclient.ReaderOptions{AddConsumer: true}
	for name, c := range map[string]struct {
		// first runs before the message "early" is sent, and second before "late".
		first, second func(t *testing.T, l library)
		want          []string
	}{
		"added first": {
			first: func(t *testing.T, l library) { l.wantLedger(t, adding) },
			want:  []string{"early", "late"},
		},
		"added between": {
			second: func(t *testing.T, l library) { l.wantLedger(t, adding, "early") },
			want:   []string{"late", "early"},
		},
		"added in YDB, and opened between": {
			first:  func(_ *testing.T, l library) { l.addLedgerInYDB() },
			second: func(t *testing.T, l library) { l.wantLedger(t, adding, "early") },
			want:   []string{"late", "early"},
		},
		"added in YDB": {
			first: func(_ *testing.T, l library) { l.addLedgerInYDB() },
			want:  []string{"early", "late", "early", "late"},
		},
		"started between": {
			second: func(t *testing.T, l library) {
				l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true, StartAt: time.Now()})
			},
			want: []string{"late", "early"},
		},
		"moved between": {
			first: func(t *testing.T, l library) { l.wantLedger(t, adding) },
			second: func(t *testing.T, l library) {
				d, err := ydb.Describe(t.Context(), l.Conn.Topics(), ydb.DescribeRequest{Path: libraryTopic, Stats: true})
				testcheck.Must(t, err)
				l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: libraryTopic, AlterConsumers: []*Ydb_Topic.AlterConsumer{ydb.MarkReaderBegin(d, "ledger")}})
			},
			want: []string{"early", "late", "early"},
		},
	} {
		for _, profile := range []topicd.Profile{topicd.Profile244, topicd.ProfileMain} {
			t.Run(fmt.Sprint(name, "/", profile), func(t *testing.T) {
				runLibrary(t, teststack.Options{Profile: profile}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
					l.RunTasks()
					since := time.Now().UTC().Format(time.RFC3339)
					if c.first != nil {
						c.first(t, l)
					}
					l.sendInOrder("early")
					testcheck.Sleep(time.Minute)
					if c.second != nil {
						c.second(t, l)
					}
					l.sendInOrder("late")
					l.WantDrained(libraryQueue, "early", "late")

					testcheck.Sleep(time.Second)
					warnings := l.PreviewReplay(libraryQueue, "since="+since).Warnings
					getsCopies := slices.Index(c.want, "late") < len(c.want)-1
					if strings.Contains(fmt.Sprint(warnings), "ledger") != getsCopies {
						t.Errorf("the preview has the warnings %q", warnings)
					}
					l.AdminCall(http.MethodPost, libraryQueue+"/replays?all=true", new(admin.Replay))
					l.AwaitReplay(libraryQueue)
					l.wantLedger(t, topicclient.ReaderOptions{}, c.want...)
					l.WantDrained(libraryQueue, "early", "late")
				})
			})
		}
	}
}

// replayAll appends a copy of each message, for the queue.
func (l library) replayAll(bodies ...string) {
	l.WantDrained(libraryQueue, bodies...)
	testcheck.Sleep(time.Second)
	l.AdminCall(http.MethodPost, libraryQueue+"/replays?all=true", new(admin.Replay))
	l.AwaitReplay(libraryQueue)
}

const skipFirst = libraryQueue + "/readers/skip?reader=ledger&partition=0&offset=0"

func TestReaderWithAddedGetsTheCopyOfAMessageThatItWasMovedPast(t *testing.T) {
	t.Parallel()
	for _, move := range []string{skipFirst, libraryQueue + "/readers/seek?reader=ledger&to=end"} {
		runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
			l.RunTasks()
			l.addLedgerInYDB()
			opts := topicclient.ReaderOptions{AddConsumer: true, Added: time.Now()}
			l.wantLedger(t, opts)
			l.sendInOrder("missed")
			l.AdminCall(http.MethodPost, move, new(admin.ReaderResult))
			l.replayAll("missed")
			l.wantLedger(t, opts, "missed")
		})
	}
}

func TestInterruptedSkipOfAReaderWithAStartTimeCanBeRepeated(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.RunTasks()
		l.sendInOrder("early")
		testcheck.Sleep(time.Minute)
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true, StartAt: time.Now()})
		l.sendInOrder("missed")

		skip := libraryQueue + "/readers/skip?reader=ledger&partition=0&offset=1"
		allow := l.server.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if _, alters := p.Message.(*Ydb_Topic.AlterTopicRequest); alters {
				f.Status = Ydb.StatusIds_UNAUTHORIZED
			}
			return f
		})
		if w := l.AdminDo(admin.Options{}, http.MethodPost, skip); w.Code == http.StatusOK {
			t.Fatal("the skip has succeeded without its mark")
		}
		allow()

		l.AdminCall(http.MethodPost, skip, new(admin.ReaderResult))
		l.replayAll("early", "missed")
		l.wantLedger(t, topicclient.ReaderOptions{}, "early", "missed")
	})
}

// deadLetter moves the queue's only message to a dead-letter queue, and returns the function that redrives it.
func (l library) deadLetter() (redrive func()) {
	l.CreateQueue("dead.fifo", object{"FifoQueue": "true"})
	setOne(l.Stack, libraryQueue, "RedrivePolicy", teststack.RedrivePolicy("dead.fifo", 1))
	for range 2 {
		l.Receive(libraryQueue, object{"VisibilityTimeout": 0})
		testcheck.Sleep(time.Second)
	}
	return func() {
		l.WantEdit("dead.fifo", "redrive?all=true", admin.EditResult{Matched: 1, Changed: 1})
		testcheck.Sleep(time.Second)
	}
}

// runMissedOriginal calls test when the reader "ledger" has not read the message "event", which is a dead letter.
func runMissedOriginal(t *testing.T, keep time.Duration, test func(t *testing.T, l library, redrive func())) {
	t.Helper()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{"YdbTopicRetentionSeconds": "60"}, func(t *testing.T, l library) {
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true, KeepUnread: keep})
		l.sendInOrder("event")
		test(t, l, l.deadLetter())
	})
}

func TestReaderGetsTheCopyOfAnExpiredMessage(t *testing.T) {
	t.Parallel()
	runMissedOriginal(t, time.Hour, func(t *testing.T, l library, redrive func()) {
		testcheck.Must(t, l.server.Control.Expire(libraryTopic))
		l.sendInOrder("later")
		l.wantLedger(t, topicclient.ReaderOptions{}, "later")

		// The offsets no longer show the gap, so this reader depends on the mark.
		redrive()
		l.wantLedger(t, topicclient.ReaderOptions{}, "event")
	})
}

func TestReaderGetsTheCopyOfAMessageThatMayHaveExpired(t *testing.T) {
	t.Parallel()
	runMissedOriginal(t, 2*time.Minute, func(t *testing.T, l library, redrive func()) {
		testcheck.Sleep(3 * time.Minute)

		// A running reader commits like this when messages expire before it fetches them.
		testcheck.Must(t, l.db.Topic().CommitOffset(t.Context(), libraryQueue, 0, "ledger", 1))
		redrive()
		l.wantLedger(t, topicclient.ReaderOptions{}, "event")
	})
}

func TestReaderGetsTheCopyOfAMessageThatItsPositionHasPassed(t *testing.T) {
	t.Parallel()
	for _, firstRaisedLoad := range []int64{1, 2} { // at the assignment, and before the batch
		runMissedOriginal(t, time.Hour, func(t *testing.T, l library, redrive func()) {
			redrive()
			var loads atomic.Int64
			l.wantLedger(t, topicclient.ReaderOptions{Positions: topicclient.Positions{
				Load: func(context.Context, int64) (int64, error) {
					if loads.Add(1) < firstRaisedLoad {
						return 0, nil
					}
					return 1, nil
				},
				Store: func(context.Context, int64, int64) error { return nil },
			}}, "event")
		})
	}
}

func TestReaderIsRefusedOnceItsConsumerIsMadeAQueue(t *testing.T) {
	t.Parallel()
	for name, take := range map[string]func(library){
		"by a receive":    func(l library) { l.Receive(lookedUpLedger, object{"VisibilityTimeout": 0}) },
		"by its creation": func(l library) { l.CreateQueue(lookedUpLedger, object{"FifoQueue": "true"}) },
		"by a period":     func(l library) { setOne(l.Stack, lookedUpLedger, "MessageRetentionPeriod", "3600") },
	} {
		t.Run(name, func(t *testing.T) {
			runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
				l.sendInOrder("read")
				l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true}, "read")
				l.sendInOrder("deleted", "left")
				take(l)
				testcheck.Sleep(time.Second)

				if _, err := l.openLedger(topicclient.ReaderOptions{}); !strings.Contains(fmt.Sprint(err), "a queue's own consumer") {
					t.Fatalf("OpenReader returned %v", err)
				}
				l.WantEdit(lookedUpLedger, "delete?contains=deleted", admin.EditResult{Matched: 1, Changed: 1})
				l.WantDrained(lookedUpLedger, "left")
			})
		})
	}
}

func TestQueueWithAStartTimeIsMarkedOnceItHasPassedThatTime(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.sendInOrder("hidden")
		testcheck.Sleep(time.Minute)
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true, StartAt: time.Now()})
		l.sendInOrder("first")
		l.CreateQueue(lookedUpLedger, object{"FifoQueue": "true"})
		testcheck.Sleep(5 * time.Minute)
		l.wantNoReader(t) // The consumer cannot have a mark yet.
		l.WantDrained(lookedUpLedger, "first")

		l.sendInOrder("backlog")
		testcheck.Sleep(2 * time.Minute)
		if _, err := l.openLedger(topicclient.ReaderOptions{}); !strings.Contains(fmt.Sprint(err), "a queue's own consumer") {
			t.Fatalf("OpenReader returned %v", err)
		}
		l.WantDrained(lookedUpLedger, "backlog")
	})
}

// wantNoReader checks that an operator cannot drop the consumer "ledger".
func (l library) wantNoReader(t *testing.T) {
	t.Helper()
	w := l.AdminDo(admin.Options{}, http.MethodPost, lookedUpLedger+"/readers/drop?reader=ledger")
	if w.Code == http.StatusOK {
		t.Fatalf("the consumer was dropped: %s", w.Body)
	}
}

func TestDeclarationClaimsAConsumer(t *testing.T) {
	t.Parallel()
	for _, lookedUp := range []bool{true, false} {
		t.Run(fmt.Sprint("looked up=", lookedUp), func(t *testing.T) {
			runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
				l.addLedgerInYDB()
				l.sendInOrder("deleted", "left")
				if lookedUp {
					l.Call("GetQueueUrl", object{"QueueName": lookedUpLedger})
				}
				l.Declare(teststack.DeclaredQueue(lookedUpLedger, teststack.Attributes{"FifoQueue": "true"}))
				testcheck.Sleep(time.Second)
				l.WantNeverLoaded(lookedUpLedger)

				l.wantNoReader(t)
				if _, err := l.openLedger(topicclient.ReaderOptions{}); !strings.Contains(fmt.Sprint(err), "a queue's own consumer") {
					t.Fatalf("OpenReader returned %v, want a refusal of a queue's consumer", err)
				}
				l.WantEdit(lookedUpLedger, "delete?contains=deleted", admin.EditResult{Matched: 1, Changed: 1})
				l.WantDrained(lookedUpLedger, "left")
			})
		})
	}
}

func TestQueueThatWasCreatedOnAConsumerIsNoReaderUntilItIsDeleted(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.addLedgerInYDB()
		l.sendInOrder("sent")
		l.CreateQueue(lookedUpLedger, object{"FifoQueue": "true"})
		l.Call("DeleteQueue", object{"QueueUrl": libraryQueue})
		l.wantNoReader(t)

		l.Call("DeleteQueue", object{"QueueUrl": lookedUpLedger})
		l.wantLedger(t, topicclient.ReaderOptions{}, "sent")
		l.AdminCall(http.MethodPost, libraryQueue+"/readers/drop?reader=ledger", new(admin.ReaderResult))
	})
}

func TestConsoleOffersNoChangeOfALookedUpConsumer(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.addLedgerInYDB()
		l.Call("GetQueueUrl", object{"QueueName": lookedUpLedger})
		l.CreateQueue("other.fifo", object{"FifoQueue": "true", "RedrivePolicy": teststack.RedrivePolicy(lookedUpLedger, 5)})
		browser := l.OpenConsole(console.Options{})
		wantOffered := func(want bool) {
			t.Helper()
			page := browser.WantPage(http.StatusOK, "/ui/queues/"+lookedUpLedger+"/dead-letters", "Delete queue")
			for _, button := range []string{">Purge queue</button>", ">Send message</button>", ">Redrive all messages</button>"} {
				if got := strings.Contains(page, button); got != want {
					t.Errorf("the page has %s: %t, want %t", button, got, want)
				}
			}
			if got := strings.Contains(page, "sqsgate readers skip"); got == want {
				t.Errorf("the page names the remedy: %t, want %t", got, !want)
			}
		}
		wantOffered(false)

		l.CreateQueue(lookedUpLedger, object{"FifoQueue": "true"})
		wantOffered(true)
	})
}

func TestOperatorCannotChangeALookedUpConsumer(t *testing.T) {
	t.Parallel()
	const remedy = "sqsgate readers skip"
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.RunTasks()
		l.sendInOrder("read")
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true}, "read")
		l.sendInOrder("bad", "good")
		l.Call("GetQueueUrl", object{"QueueName": lookedUpLedger})
		l.CreateQueue("other.fifo", object{"FifoQueue": "true", "RedrivePolicy": teststack.RedrivePolicy(lookedUpLedger, 5)})
		l.WantFound(lookedUpLedger, "", "bad", "good")

		for _, action := range operator.Actions() {
			w := l.AdminDo(admin.Options{}, http.MethodPost, lookedUpLedger+"/messages/"+action.Name+"?all=true")
			if w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), remedy) {
				t.Errorf("%s: %d %s", action.Name, w.Code, w.Body)
			}
		}

		browser := l.OpenConsole(console.Options{})
		for _, form := range []url.Values{
			{"do": {"purge"}, "confirm": {lookedUpLedger}},
			{"do": {"redrive"}, "destination": {"other.fifo"}},
			{"do": {"send"}, "body": {"m"}, "MessageGroupId": {"g"}, "MessageDeduplicationId": {"m"}},
		} {
			form.Set("csrf", browser.CSRF())
			page := browser.Request(http.StatusBadRequest, "/ui/queues/"+lookedUpLedger+"/dead-letters", form).Body.String()
			if !strings.Contains(page, remedy) {
				t.Errorf("%s does not name the remedy: %.600s", form.Get("do"), teststack.PageText(page))
			}
		}

		// A replay only reads what the reader has committed.
		l.AdminCall(http.MethodPost, lookedUpLedger+"/replays?all=true&to=other.fifo", new(admin.Replay))
		l.AwaitReplay(lookedUpLedger)
		l.WantDrained("other.fifo", "read")

		l.WantNeverLoaded(lookedUpLedger)
		l.wantLedger(t, topicclient.ReaderOptions{}, "bad", "good")
	})
}
