package mixed_test

// In these tests, a reader adds the consumer of a queue that is being created or deleted.

import (
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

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
			runLibraryWithLog(t, func(t *testing.T, l library) {
				restore := l.interceptConsumerAdding(topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE})
				l.WantError("CreateQueue", createLedgerQueue(), http.StatusServiceUnavailable, "")
				l.sendInOrder("read")
				l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true}, "read")
				l.sendInOrder("left")
				restore()

				resume(l)
				l.wantLedger(t, topicclient.ReaderOptions{}, "left")
				receive := object{"QueueUrl": claimedLedger}
				l.WantError("ReceiveMessage", receive, http.StatusBadRequest, "sqsgate readers")
			})
		})
	}
}

// A rollback treats a gateway's topic that has never had a message differently.
func TestUnfinishedQueueLeavesAReadersConsumerOnAnUnusedTopic(t *testing.T) {
	t.Parallel()
	runLibraryWithLog(t, func(t *testing.T, l library) {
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
	runLibraryWithLog(t, func(t *testing.T, l library) {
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

// A DeleteQueue that cannot remove the journal succeeds, and a scan repeats the whole deletion.
func TestUnfinishedDeletionLeavesTheConsumerThatAReaderHasAdded(t *testing.T) {
	t.Parallel()
	runLibraryWithLog(t, func(t *testing.T, l library) {
		l.Call("CreateQueue", createLedgerQueue())
		restore := l.server.Control.Intercept(teststack.FailCalls("DropTopic", ""))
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
			runLibraryWithLog(t, func(t *testing.T, l library) {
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
				consumer := ydb.ConsumerOf(l.DescribeYDBTopic("/local/"+topic), "ledger")
				if !ydb.AddedByReader(consumer) {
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
			added := []*Ydb_Topic.Consumer{{Name: "ledger", Attributes: ydb.ReaderMark()}}
			l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: path, AddConsumers: added})
			return
		}
		testcheck.Sleep(50 * time.Millisecond)
	}
	t.Error("the queue's consumer was not dropped")
}

func TestDeleteQueueLeavesAReadersConsumerThatHasReplacedItsOwn(t *testing.T) {
	t.Parallel()
	runLibraryWithLog(t, func(t *testing.T, l library) {
		l.Call("CreateQueue", createLedgerQueue())
		l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: libraryTopic, DropConsumers: []string{"ledger"}})
		l.sendInOrder("read")
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true}, "read")
		l.sendInOrder("left")

		l.Call("DeleteQueue", object{"QueueUrl": claimedLedger})
		l.wantLedger(t, topicclient.ReaderOptions{}, "left")
	})
}

func TestDefaultConsumerThatAReaderHasAddedIsNoQueue(t *testing.T) {
	t.Parallel()
	opts := teststack.Options{Log: new(testcheck.Log), Catalog: func(o *catalog.Options) { o.Consumer = "ledger" }}
	runLibrary(t, opts, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.CreateQueue(libraryQueue+"@other", object{"FifoQueue": "true"})
		l.sendInOrder("event")
		l.dropLedgerInYDB()
		l.addLedgerAsReader()
		testcheck.Sleep(time.Minute) // The send has loaded the queue.

		l.WantError("ReceiveMessage", object{"QueueUrl": libraryQueue}, http.StatusBadRequest, "QueueDoesNotExist")
		testcheck.Sleep(2 * time.Hour) // The queue can no longer be restored.
		l.WantError("DeleteQueue", object{"QueueUrl": libraryQueue}, http.StatusBadRequest, "sqsgate readers")
		l.wantLedger(t, topicclient.ReaderOptions{}, "event")

		l.Call("DeleteQueue", object{"QueueUrl": libraryQueue + "@other"})
		l.AdminCall(http.MethodPost, libraryQueue+"/readers/drop?reader=ledger", new(admin.ReaderResult))
		l.wantNoTopic(t)
	})
}

func (l library) wantNoTopic(t *testing.T) {
	t.Helper()
	if _, err := l.db.Topic().Describe(t.Context(), libraryTopic); !sdk.IsOperationErrorSchemeError(err) {
		t.Errorf("DescribeTopic has returned %v, want a missing topic", err)
	}
}

func TestResumedDeletionTrustsNoDescriptionThatLacksItsConsumer(t *testing.T) {
	t.Parallel()
	opts := teststack.Options{Profile: topicd.ProfileMain, Log: new(testcheck.Log)}
	runLibrary(t, opts, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.Call("CreateQueue", createLedgerQueue())
		restore := l.server.Control.Intercept(teststack.FailCalls("AlterTopic", ""))
		l.Call("DeleteQueue", object{"QueueUrl": claimedLedger})
		restore()

		l.server.Control.StaleDescriptions(libraryTopic, 1)
		testcheck.Sleep(5 * time.Minute)
		if consumer := ydb.ConsumerOf(l.DescribeYDBTopic(libraryTopic), "ledger"); consumer != nil {
			t.Errorf("the deleted queue has left its consumer %v", consumer)
		}
	})
}

// Before it drops a topic, a gateway gives the last consumer a random read_from. Over half of those times are also the
// marks of an earlier release's readers.
func TestUnfinishedDeletionTakesItsOwnConsumerForNoReaders(t *testing.T) {
	t.Parallel()
	for range 5 {
		opts := teststack.Options{Profile: topicd.ProfileNewest, Log: new(testcheck.Log)}
		opts.Catalog = func(o *catalog.Options) { o.Consumer = "ledger" }
		runLibrary(t, opts, topicclient.Zstd, object{}, func(t *testing.T, l library) {
			l.dropLedgerInYDB()
			l.addLedgerInYDB() // The default consumer now lacks a gateway's mark.

			restore := l.server.Control.Intercept(teststack.FailCalls("DropTopic", ""))
			l.Call("DeleteQueue", object{"QueueUrl": libraryQueue})
			restore()
			testcheck.Sleep(5 * time.Minute)
			l.wantNoTopic(t)
		})
	}
}
