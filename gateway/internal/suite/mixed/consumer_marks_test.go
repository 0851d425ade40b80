package mixed_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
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
	runLibrary(t, teststack.Options{Log: new(testcheck.Log)}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true})
		l.sendInOrder("event")
		l.WantError("CreateQueue", createLedgerQueue(), http.StatusBadRequest, "belongs to a topicclient reader")
		l.WantError("ReceiveMessage", object{"QueueUrl": claimedLedger}, http.StatusBadRequest, "sqsgate readers")
		l.wantLedger(t, topicclient.ReaderOptions{}, "event")
	})
}

// interceptConsumerAdding applies a fault to the AlterTopic requests with which a gateway adds a consumer.
func (l library) interceptConsumerAdding(fault topicd.Fault) (remove func()) {
	return l.server.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.AlterTopicRequest)
		if slices.ContainsFunc(request.GetAddConsumers(), ydb.AddedByGateway) {
			return fault
		}
		return topicd.Fault{}
	})
}

// A failed CreateQueue leaves its queue in the catalog, and any later request or scan continues the creation.
func TestUnfinishedQueueLeavesTheConsumerThatAReaderHasAdded(t *testing.T) {
	t.Parallel()
	request := func(action, phrase string) func(library) {
		return func(l library) { l.WantError(action, object{"QueueUrl": claimedLedger}, http.StatusBadRequest, phrase) }
	}
	for name, resume := range map[string]func(library){
		"scan":           func(library) { testcheck.Sleep(5 * time.Minute) },
		"ReceiveMessage": request("ReceiveMessage", "QueueDoesNotExist"),
		"DeleteQueue":    request("DeleteQueue", "QueueDoesNotExist"),
		"CreateQueue": func(l library) {
			l.WantError("CreateQueue", createLedgerQueue(), http.StatusBadRequest, "belongs to a topicclient reader")
		},
	} {
		t.Run(name, func(t *testing.T) {
			runLibrary(t, teststack.Options{Log: new(testcheck.Log)}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
				restore := l.interceptConsumerAdding(topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE})
				l.WantError("CreateQueue", createLedgerQueue(), http.StatusServiceUnavailable, "")
				l.sendInOrder("read")
				l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true}, "read")
				l.sendInOrder("left")
				restore()

				resume(l)
				l.wantLedger(t, topicclient.ReaderOptions{}, "left")
				l.WantError("ReceiveMessage", object{"QueueUrl": claimedLedger}, http.StatusBadRequest, "sqsgate readers")
			})
		})
	}
}

// A rollback treats a gateway's topic that has never had a message differently.
func TestUnfinishedQueueLeavesAReadersConsumerOnAnUnusedTopic(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{Log: new(testcheck.Log)}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		restore := l.interceptConsumerAdding(topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE})
		l.WantError("CreateQueue", createLedgerQueue(), http.StatusServiceUnavailable, "")
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true})
		restore()

		testcheck.Sleep(5 * time.Minute)
		l.sendInOrder("event")
		l.wantLedger(t, topicclient.ReaderOptions{}, "event")
	})
}

func TestCreateQueueLeavesTheConsumerThatAReaderAddsFirst(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{Log: new(testcheck.Log)}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.sendInOrder("event")
		l.interceptConsumerAdding(topicd.Fault{Delay: 2 * time.Second})
		var creating sync.WaitGroup
		defer creating.Wait()
		creating.Go(func() {
			l.WantError("CreateQueue", createLedgerQueue(), http.StatusBadRequest, "belongs to a topicclient reader")
		})

		testcheck.Elapse(time.Second)
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true}, "event")
		l.sendInOrder("later")
		l.wantLedger(t, topicclient.ReaderOptions{}, "later")
	})
}

func (l library) failTopicDrops() (restore func()) {
	return l.server.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
		if p.Method == "DropTopic" {
			f.Status = Ydb.StatusIds_UNAVAILABLE
		}
		return f
	})
}

// A DeleteQueue that cannot remove the journal succeeds, and a scan repeats the whole deletion.
func TestUnfinishedDeletionLeavesTheConsumerThatAReaderHasAdded(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{Log: new(testcheck.Log)}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.Call("CreateQueue", createLedgerQueue())
		restore := l.failTopicDrops()
		l.Call("DeleteQueue", object{"QueueUrl": claimedLedger})
		l.sendInOrder("read")
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true}, "read")
		l.sendInOrder("left")
		restore()

		testcheck.Sleep(5 * time.Minute)
		l.wantLedger(t, topicclient.ReaderOptions{}, "left")
		l.WantError("CreateQueue", createLedgerQueue(), http.StatusBadRequest, "belongs to a topicclient reader")
	})
}

// An application that replaces its queue with a reader tries to open that reader until the consumer's name is free.
func TestDeleteQueueLeavesTheConsumerOfAWaitingReader(t *testing.T) {
	t.Parallel()
	for _, topic := range []string{libraryQueue, "app.fifo"} {
		for phase := range 10 {
			runLibrary(t, teststack.Options{Log: new(testcheck.Log)}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
				l.CreateYDBTopic("/local/app.fifo", 1)
				url := l.CreateQueue(topic+"@ledger", object{"FifoQueue": "true"})
				l.server.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
					request, _ := p.Message.(*Ydb_Topic.AlterTopicRequest)
					_, isResponse := p.Message.(*Ydb_Topic.AlterTopicResponse)
					if isResponse || len(request.GetDropConsumers()) > 0 {
						f.Delay = 200 * time.Millisecond
					}
					return f
				})

				var deleting sync.WaitGroup
				deleting.Go(func() { l.Call("DeleteQueue", object{"QueueUrl": url}) })
				testcheck.Sleep(time.Duration(phase) * 70 * time.Millisecond)
				l.addReaderOnceFree(t, topic)
				deleting.Wait()

				testcheck.Sleep(5 * time.Minute)
				if consumer := ydb.ConsumerOf(l.DescribeYDBTopic("/local/"+topic), "ledger"); !ydb.AddedByReader(consumer) {
					t.Errorf("in phase %d, the topic %s has the consumer %v, want the reader's", phase, topic, consumer)
				}
			})
		}
	}
}

// addReaderOnceFree adds the consumer "ledger" as soon as the topic lacks it. Unlike a running reader, it does so only once.
func (l library) addReaderOnceFree(t *testing.T, topic string) {
	t.Helper()
	path := "/local/" + topic
	for range 100 {
		if ydb.ConsumerOf(l.DescribeYDBTopic(path), "ledger") == nil {
			l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: path, AddConsumers: []*Ydb_Topic.Consumer{{Name: "ledger", Attributes: ydb.ReaderMark()}}})
			return
		}
		testcheck.Sleep(50 * time.Millisecond)
	}
	t.Error("the queue's consumer was not dropped")
}

func TestDeleteQueueLeavesAReadersConsumerThatHasReplacedItsOwn(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{Log: new(testcheck.Log)}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.Call("CreateQueue", createLedgerQueue())
		l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: libraryTopic, DropConsumers: []string{"ledger"}})
		l.sendInOrder("read")
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true}, "read")
		l.sendInOrder("left")

		l.Call("DeleteQueue", object{"QueueUrl": claimedLedger})
		l.wantLedger(t, topicclient.ReaderOptions{}, "left")
	})
}

// Before it drops a topic, a gateway gives the last consumer a random read_from. Over half of those times are also the
// marks of an earlier release's readers.
func TestUnfinishedDeletionTakesItsOwnConsumerForNoReaders(t *testing.T) {
	t.Parallel()
	for range 5 {
		opts := teststack.Options{Profile: topicd.ProfileNewest, Log: new(testcheck.Log)}
		runLibrary(t, opts, topicclient.Zstd, object{}, func(t *testing.T, l library) {
			l.addLedgerInYDB()
			l.Call("CreateQueue", createLedgerQueue())
			l.sendInOrder("event")
			l.WantDrained(claimedLedger, "event")
			l.Call("DeleteQueue", object{"QueueUrl": libraryQueue})

			restore := l.failTopicDrops()
			l.Call("DeleteQueue", object{"QueueUrl": claimedLedger})
			restore()
			testcheck.Sleep(5 * time.Minute)
			if _, err := l.db.Topic().Describe(t.Context(), libraryTopic); !sdk.IsOperationErrorSchemeError(err) {
				t.Errorf("DescribeTopic has returned %v, want a missing topic", err)
			}
		})
	}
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
	runLibrary(t, teststack.Options{Log: new(testcheck.Log)}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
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
