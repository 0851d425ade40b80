package mixed_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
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
