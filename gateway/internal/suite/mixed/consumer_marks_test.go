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
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

const claimedLedger = libraryQueue + "@ledger"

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

func (l library) wantLedgerRefused(t *testing.T) {
	t.Helper()
	if _, err := l.openLedger(topicclient.ReaderOptions{}); !strings.Contains(fmt.Sprint(err), "a queue's own consumer") {
		t.Fatalf("OpenReader returned %v, want a refusal of a queue's consumer", err)
	}
}

func (l library) startLedgerAt(at time.Time) {
	change := &Ydb_Topic.AlterConsumer{Name: "ledger", SetReadFrom: timestamppb.New(at)}
	l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: libraryTopic, AlterConsumers: []*Ydb_Topic.AlterConsumer{change}})
}

func createLedgerQueue() object {
	return object{"QueueName": claimedLedger, "Attributes": object{"FifoQueue": "true"}}
}

func TestReaderIsRefusedOnceItsConsumerIsMadeAQueue(t *testing.T) {
	t.Parallel()
	for name, take := range map[string]func(library){
		"created": func(l library) { l.Call("CreateQueue", createLedgerQueue()) },
		"declared": func(l library) {
			l.Declare(teststack.DeclaredQueue(claimedLedger, teststack.Attributes{"FifoQueue": "true"}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
				l.addLedgerInYDB()
				l.sendInOrder("read")
				l.wantLedger(t, topicclient.ReaderOptions{}, "read")
				l.sendInOrder("left")

				take(l)
				l.wantLedgerRefused(t)
				l.wantNoReader(t)
				l.WantNeverLoaded(claimedLedger)
				l.WantDrained(claimedLedger, "left")
			})
		})
	}
}

func TestReadersConsumerCannotBecomeAQueue(t *testing.T) {
	t.Parallel()
	runLibraryWithLog(t, func(t *testing.T, l library) {
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true})
		l.sendInOrder("event")
		l.WantError("CreateQueue", createLedgerQueue(), http.StatusBadRequest, "belongs to a topicclient reader")
		l.WantError("ReceiveMessage", object{"QueueUrl": claimedLedger}, http.StatusBadRequest, "sqsgate readers")
		l.wantLedger(t, topicclient.ReaderOptions{}, "event")
	})
}

func TestStartTimeHidesMessagesAlthoughTheMarkReplacesIt(t *testing.T) {
	t.Parallel()
	for _, profile := range []topicd.Profile{topicd.Profile244, topicd.ProfileMain} {
		for _, undo := range []bool{false, true} {
			t.Run(fmt.Sprint(profile, "/undo=", undo), func(t *testing.T) {
				runLibrary(t, teststack.Options{Profile: profile}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
					l.addLedgerInYDB()
					l.sendInOrder("hidden in the root")
					testcheck.Must(t, l.server.Control.Split(libraryTopic, 0))
					l.sendInOrder("hidden in a child")
					testcheck.Sleep(time.Minute)
					l.startLedgerAt(time.Now())
					l.sendInOrder("first")
					for id := range int64(2) {
						testcheck.Must(t, l.server.Control.Split(libraryTopic, 1+id))
					}
					l.sendInOrder("second")

					l.Call("CreateQueue", createLedgerQueue())
					l.wantLedgerRefused(t)
					if undo {
						l.Call("DeleteQueue", object{"QueueUrl": claimedLedger})
						l.wantLedger(t, topicclient.ReaderOptions{}, "first", "second")
					} else {
						l.WantVisible(claimedLedger, 2)
						l.WantDrained(claimedLedger, "first", "second")
					}
				})
			})
		}
	}
}

func TestCreateQueueWaitsForNoFutureStartTime(t *testing.T) {
	t.Parallel()
	runLibraryWithLog(t, func(t *testing.T, l library) {
		l.addLedgerInYDB()
		l.startLedgerAt(time.Now().Add(time.Minute))
		l.WantError("CreateQueue", createLedgerQueue(), http.StatusBadRequest, "lies in the future")
		l.sendInOrder("hidden")

		testcheck.Sleep(2 * time.Minute)
		l.sendInOrder("first")
		l.Call("CreateQueue", createLedgerQueue())
		l.wantLedgerRefused(t)
		l.WantDrained(claimedLedger, "first")
	})
}

// A tool such as Terraform can replace a queue's mark.
func TestQueueIsMarkedAgainAfterANewStartTime(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.addLedgerInYDB()
		l.Call("CreateQueue", createLedgerQueue())

		l.startLedgerAt(time.Now().Add(20 * time.Minute))
		testcheck.Sleep(18 * time.Minute)
		l.sendInOrder("hidden")
		testcheck.Sleep(5 * time.Minute)
		l.sendInOrder("first")
		l.wantLedgerRefused(t)
		l.WantDrained(claimedLedger, "first")
	})
}

// wantNoReader checks that an operator cannot drop the consumer "ledger".
func (l library) wantNoReader(t *testing.T) {
	t.Helper()
	w := l.AdminDo(admin.Options{}, http.MethodPost, claimedLedger+"/readers/drop?reader=ledger")
	if w.Code == http.StatusOK {
		t.Fatalf("the consumer was dropped: %s", w.Body)
	}
}

func TestQueueThatWasCreatedOnAConsumerIsNoReaderUntilItIsDeleted(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.addLedgerInYDB()
		l.sendInOrder("sent")
		l.CreateQueue(claimedLedger, object{"FifoQueue": "true"})
		l.Call("DeleteQueue", object{"QueueUrl": libraryQueue})
		l.wantNoReader(t)

		l.Call("DeleteQueue", object{"QueueUrl": claimedLedger})
		l.wantLedger(t, topicclient.ReaderOptions{}, "sent")
		l.AdminCall(http.MethodPost, libraryQueue+"/readers/drop?reader=ledger", new(admin.ReaderResult))
	})
}
