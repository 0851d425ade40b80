package mixed_test

// In these tests, the consumer of a queue is dropped or replaced in YDB, or outlives its queue.

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// periodicCheck is long enough for the periodic check of a queue, and for the scans that confirm a loss.
const periodicCheck = 20 * time.Minute

func (l library) dropLedgerInYDB() {
	l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: libraryTopic, DropConsumers: []string{"ledger"}})
}

func (l library) addLedgerAsReader() {
	added := []*Ydb_Topic.Consumer{{Name: "ledger", Attributes: ydb.ReaderMark()}}
	l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: libraryTopic, AddConsumers: added})
}

func (l library) wantLedgerListed(t *testing.T, want bool) {
	t.Helper()
	if got := slices.Contains(l.QueueNames(), claimedLedger); got != want {
		t.Errorf("the queue is listed: %t, want %t", got, want)
	}
}

// runLibraryWithLog is runLibrary with default settings, for a test in which the gateway may log warnings.
func runLibraryWithLog(t *testing.T, test func(t *testing.T, l library)) {
	t.Helper()
	runLibrary(t, teststack.Options{Log: new(testcheck.Log)}, topicclient.Zstd, object{}, test)
}

// runWithLedgerQueue runs a test once on a consumer that the gateway has added, and once on one that was added in YDB.
func runWithLedgerQueue(t *testing.T, test func(t *testing.T, l library)) {
	t.Helper()
	for _, origin := range []string{"added", "found"} {
		t.Run(origin, func(t *testing.T) {
			runLibraryWithLog(t, func(t *testing.T, l library) {
				if origin == "found" {
					l.addLedgerInYDB()
				}
				l.Call("CreateQueue", createLedgerQueue())
				test(t, l)
			})
		})
	}
}

func TestIdleQueueThatHasLostItsConsumerLeavesTheList(t *testing.T) {
	t.Parallel()
	runWithLedgerQueue(t, func(t *testing.T, l library) {
		testcheck.Sleep(periodicCheck)
		l.wantLedgerListed(t, true)
		l.dropLedgerInYDB()
		testcheck.Sleep(periodicCheck)
		l.wantLedgerListed(t, false)
	})
}

func TestQueueNeverTakesTheConsumerOfALaterReader(t *testing.T) {
	t.Parallel()
	request := func(action string) func(library) {
		return func(l library) {
			l.WantError(action, object{"QueueUrl": claimedLedger}, http.StatusBadRequest, "QueueDoesNotExist")
		}
	}
	for name, use := range map[string]func(library){
		"nothing":        func(library) {},
		"ReceiveMessage": request("ReceiveMessage"),
		"PurgeQueue":     request("PurgeQueue"),
		"DeleteQueue":    func(l library) { l.Call("DeleteQueue", object{"QueueUrl": claimedLedger}) },
		"CreateQueue": func(l library) {
			l.WantError("CreateQueue", createLedgerQueue(), http.StatusBadRequest, "belongs to a topicclient reader")
		},
	} {
		t.Run(name, func(t *testing.T) {
			runWithLedgerQueue(t, func(t *testing.T, l library) {
				l.dropLedgerInYDB()
				l.sendInOrder("read")
				l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true}, "read")
				l.sendInOrder("left")

				use(l)
				testcheck.Sleep(periodicCheck)
				l.wantLedgerListed(t, false)
				l.wantLedger(t, topicclient.ReaderOptions{}, "left")
			})
		})
	}
}

// A loaded queue can deliver a message before it notices the change, but must not commit it for the reader.
func TestLoadedQueueCommitsNothingWithTheConsumerOfALaterReader(t *testing.T) {
	t.Parallel()
	runWithLedgerQueue(t, func(t *testing.T, l library) {
		l.sendInOrder("event")
		held := l.Receive(claimedLedger, nil)
		l.dropLedgerInYDB()
		l.addLedgerAsReader()

		// The result depends on whether the queue has noticed the change.
		handle := fmt.Sprint(held[0]["ReceiptHandle"])
		request := url.Values{"Action": {"DeleteMessage"}, "QueueUrl": {claimedLedger}, "ReceiptHandle": {handle}}
		l.CallQuery("/", request)
		testcheck.Sleep(time.Minute)
		l.WantError("ReceiveMessage", object{"QueueUrl": claimedLedger}, http.StatusBadRequest, "QueueDoesNotExist")
		l.wantLedger(t, topicclient.ReaderOptions{}, "event")
	})
}

func TestOperatorCanDropAReaderWhoseNameAQueueStillHas(t *testing.T) {
	t.Parallel()
	runWithLedgerQueue(t, func(t *testing.T, l library) {
		l.dropLedgerInYDB()
		l.addLedgerAsReader()
		l.Call("DeleteQueue", object{"QueueUrl": libraryQueue})

		l.AdminCall(http.MethodPost, libraryQueue+"/readers/drop?reader=ledger", new(admin.ReaderResult))
		l.wantLedgerListed(t, false)
		l.wantNoTopic(t)
	})
}

func TestConsumerThatWasAddedInYDBKeepsItsOffsetsAfterUse(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.addLedgerInYDB()
		for round := range 3 {
			deleted, inFlight := fmt.Sprint("deleted ", round), fmt.Sprint("in flight ", round)
			l.Call("CreateQueue", createLedgerQueue())
			l.sendInOrder(deleted)
			l.WantDrained(claimedLedger, deleted)
			l.sendInOrder(inFlight)
			l.Receive(claimedLedger, nil)
			journal := l.JournalPath(claimedLedger)

			l.Call("DeleteQueue", object{"QueueUrl": claimedLedger})
			l.wantLedger(t, topicclient.ReaderOptions{}, inFlight)
			if _, err := l.db.Topic().Describe(t.Context(), journal); err == nil {
				t.Errorf("the journal %s still exists", journal)
			}
			testcheck.Sleep(time.Minute)
		}
	})
}

func TestFailedDeleteQueueMarksTheConsumerAgain(t *testing.T) {
	t.Parallel()
	runLibraryWithLog(t, func(t *testing.T, l library) {
		l.addLedgerInYDB()
		l.Call("CreateQueue", createLedgerQueue())
		l.sendInOrder("event")
		testcheck.Sleep(2 * time.Minute)

		restore := l.server.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if p.Direction == topicd.FromClient && strings.Contains(fmt.Sprint(p.Message), "forget") {
				f.Status = Ydb.StatusIds_UNAVAILABLE
			}
			return f
		})
		defer restore()
		l.WantError("DeleteQueue", object{"QueueUrl": claimedLedger}, http.StatusServiceUnavailable, "")
		testcheck.Sleep(time.Minute)
		l.wantLedgerRefused(t)
	})
}

// A consumer without a mark serves the queue whose consumer it replaces, but is not the gateway's to drop.
func TestDeleteQueueKeepsAConsumerThatWasAddedAgainInYDB(t *testing.T) {
	t.Parallel()
	for name, absence := range map[string]time.Duration{"unnoticed": 0, "restored": periodicCheck} {
		t.Run(name, func(t *testing.T) {
			runWithLedgerQueue(t, func(t *testing.T, l library) {
				l.dropLedgerInYDB()
				testcheck.Sleep(absence)
				l.addLedgerInYDB()
				l.sendInOrder("deleted")
				l.WantDrained(claimedLedger, "deleted")
				testcheck.Sleep(periodicCheck)
				l.wantLedgerRefused(t)

				l.sendInOrder("left")
				l.Call("DeleteQueue", object{"QueueUrl": claimedLedger})
				l.wantLedger(t, topicclient.ReaderOptions{}, "left")
			})
		})
	}
}

func TestDeleteQueueDropsAConsumerThatCreateQueueHasAddedAgain(t *testing.T) {
	t.Parallel()
	runWithLedgerQueue(t, func(t *testing.T, l library) {
		l.dropLedgerInYDB()
		l.Call("CreateQueue", createLedgerQueue())
		l.Call("DeleteQueue", object{"QueueUrl": claimedLedger})
		l.Call("DeleteQueue", object{"QueueUrl": libraryQueue})
		l.wantNoTopic(t)
	})
}
