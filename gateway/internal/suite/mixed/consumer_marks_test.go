package mixed_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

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

func TestReaderIsRefusedOnceItsConsumerIsMadeAQueue(t *testing.T) {
	t.Parallel()
	for name, take := range map[string]func(library){
		"by a receive": func(l library) { l.Receive(lookedUpLedger, object{"VisibilityTimeout": 0}) },
		"by a period":  func(l library) { setOne(l.Stack, lookedUpLedger, "MessageRetentionPeriod", "3600") },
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
