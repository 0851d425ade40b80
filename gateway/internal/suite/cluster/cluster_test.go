package cluster_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

// Every request is served at every gateway.
func TestAnyGatewayServes(t *testing.T) {
	t.Parallel()
	f := teststack.NewFleet(t, teststack.FleetOptions{TCP: true}, "a", "b", "c")
	for _, fifo := range []bool{false, true} {
		name, attributes := "std", object{}
		if fifo {
			name, attributes = "q.fifo", object{"FifoQueue": "true", "ContentBasedDeduplication": "true"}
		}
		q := f.All[0].CreateQueue(name, attributes)
		for i, m := range f.All {
			next, last := f.All[(i+1)%3], f.All[(i+2)%3]
			send := object{"QueueUrl": q, "MessageBody": "from " + m.Name}
			if fifo {
				send["MessageGroupId"] = "g"
			}
			first := m.Call("SendMessage", send)
			if fifo {
				if again := last.Call("SendMessage", send); again["MessageId"] != first["MessageId"] || again["SequenceNumber"] != first["SequenceNumber"] {
					t.Errorf("%s: a message sent twice is %v and %v", name, first, again)
				}
			}
			got := next.Receive(q, object{"AttributeNames": []string{"All"}})
			if len(got) != 1 || got[0]["Body"] != "from "+m.Name || got[0]["MessageId"] != first["MessageId"] {
				t.Fatalf("%s: received %v at %s, want what was sent at %s: %v", name, got, next.Name, m.Name, first)
			}
			for _, at := range f.All {
				if n := at.Count(q, "ApproximateNumberOfMessagesNotVisible"); n != 1 {
					t.Errorf("%s: %d messages in flight, as %s says", name, n, at.Name)
				}
			}
			m.Call("ChangeMessageVisibility", object{"QueueUrl": q, "ReceiptHandle": got[0]["ReceiptHandle"], "VisibilityTimeout": 0})
			got = last.Receive(q, nil)
			if len(got) != 1 {
				t.Fatalf("%s: %d messages came back", name, len(got))
			}
			m.Call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": got[0]["ReceiptHandle"]})
			if n := next.Count(q, "ApproximateNumberOfMessages"); n != 0 {
				t.Errorf("%s: %d messages are left", name, n)
			}
			if code := m.ErrorCode("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": "nonsense"}); code != "ReceiptHandleIsInvalid" {
				t.Errorf("%s: a bad handle at %s: %s", name, m.Name, code)
			}
		}
		_, others := f.Owner(name)
		for i := range 3 {
			send := object{"QueueUrl": q, "MessageBody": fmt.Sprint("purged ", i)}
			if fifo {
				send["MessageGroupId"] = "h"
			}
			others[0].Call("SendMessage", send)
		}
		others[1].Call("PurgeQueue", object{"QueueUrl": q})
		if n := others[0].Count(q, "ApproximateNumberOfMessages"); n != 0 {
			t.Errorf("%s: %d messages are left by a purge", name, n)
		}
		others[0].Call("DeleteQueue", object{"QueueUrl": q})
		if code := others[1].ErrorCode("ReceiveMessage", object{"QueueUrl": q}); code != "AWS.SimpleQueueService.NonExistentQueue" {
			t.Errorf("%s: a receive of a deleted queue: %s", name, code)
		}
	}
}

// A long poll at one gateway receives a message sent at another, whichever gateway owns the queue.
func TestPollsWaitAtTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		q := f.All[0].CreateQueue("polled", nil)
		home, others := f.Owner("polled")
		for _, at := range []*teststack.FleetMember{home, others[0]} {
			for _, from := range []*teststack.FleetMember{home, others[0]} {
				sent := make(chan struct{})
				go func() {
					defer close(sent)
					testcheck.Sleep(200 * time.Millisecond)
					from.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "x"})
				}()
				began := time.Now()
				got := at.Receive(q, nil)
				<-sent
				if len(got) != 1 || time.Since(began) > time.Second {
					t.Errorf("polled at %s, sent at %s: %v after %v", at.Name, from.Name, got, time.Since(began))
					continue
				}
				at.Call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": got[0]["ReceiptHandle"]})
			}
		}
		// An abandoned long poll hides no messages.
		const patience = 300 * time.Millisecond
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		time.AfterFunc(patience, cancel)
		began := time.Now()
		_, err := others[0].Do(ctx, others[0].Request("ReceiveMessage", object{"QueueUrl": q, "WaitTimeSeconds": 20}))
		testcheck.Must(t, err)
		if took := time.Since(began); took != patience {
			t.Errorf("a poll that was given up after %v ended after %v", patience, took)
		}
		// Until the cancellation reaches the owner, the poll can still take a message.
		synctest.Wait()
		home.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "y"})
		if got := home.Receive(q, nil); len(got) != 1 {
			t.Errorf("received %v behind a poll that was given up", got)
		}
	})
}

// Queues and their in-flight messages fail over when a gateway leaves or crashes. Clients of the
// other gateways see no error.
func TestQueuesOutliveGateways(t *testing.T) {
	t.Parallel()
	for how, lose := range map[string]func(*teststack.Fleet, *teststack.FleetMember){
		"leaves": func(f *teststack.Fleet, m *teststack.FleetMember) {
			testcheck.Must(f.T, m.Cluster.Leave(f.T.Context()))
		},
		"dies": func(f *teststack.Fleet, m *teststack.FleetMember) { f.Kill(m) },
	} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b", "c")
				q := f.All[0].CreateQueue("moves.fifo", object{"FifoQueue": "true"})
				home, others := f.Owner("moves.fifo")
				send := func(m *teststack.FleetMember, id string) object {
					return m.Call("SendMessage", object{"QueueUrl": q, "MessageBody": id, "MessageGroupId": id, "MessageDeduplicationId": id})
				}
				first := send(others[0], "one")
				got := others[0].Receive(q, nil)
				if len(got) != 1 {
					t.Fatalf("received %v", got)
				}
				polled := make(chan []object, 1)
				go func() { polled <- others[1].Receive(q, object{"WaitTimeSeconds": 15}) }()
				testcheck.Elapse(300 * time.Millisecond)
				lose(f, home)
				began := time.Now()
				if again := send(others[1], "one"); again["MessageId"] != first["MessageId"] {
					t.Errorf("a message sent again is %v, not %v", again, first)
				}
				took := time.Since(began)
				t.Logf("served again after %v", took)
				send(others[0], "two")
				if list := <-polled; len(list) != 1 || list[0]["Body"] != "two" {
					t.Errorf("the poll that moved got %v", list)
				}
				others[1].Call("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": got[0]["ReceiptHandle"]})
				if n := others[0].Count(q, "ApproximateNumberOfMessagesNotVisible"); n != 1 {
					t.Errorf("%d messages are in flight, want 1", n)
				}
				if how == "leaves" { // it still has clients
					if n := home.Count(q, "ApproximateNumberOfMessagesNotVisible"); n != 1 {
						t.Errorf("%d messages are in flight, as the one that left says", n)
					}
				}
			})
		})
	}
}

// Invalid peer operations are rejected.
func TestStrangeOperations(t *testing.T) {
	t.Parallel()
	f := teststack.NewFleet(t, teststack.FleetOptions{TCP: true}, "a")
	for _, data := range []string{"", "x", "\xc0", "\x81\xa1k\x63", "\x81\xa1k\x01", "\x82\xa1k\x03\xa1h\x91\xa1x", "\xdd\xff\xff\xff\xff"} {
		if response, err := f.All[0].Server.PeerHandler(t.Context(), "b", []byte(data)); err == nil {
			t.Errorf("%q is answered: %q", data, response)
		}
	}
	if got, err := f.All[0].Do(t.Context(), f.All[0].Request("ListQueues", object{})); err != nil || got.Status != http.StatusOK {
		t.Errorf("answer %v, %v", got.Status, err)
	}
}

// The admin API of every gateway reports the same members and queue owners.
func TestOverviewOfGateways(t *testing.T) {
	t.Parallel()
	f := teststack.NewFleet(t, teststack.FleetOptions{TCP: true}, "a", "b")
	for i := range 20 {
		f.All[0].CreateQueue(fmt.Sprint("q", i), nil)
	}
	for _, m := range f.All {
		list, err := m.Server.Overview().Gateways(t.Context())
		testcheck.Must(t, err)
		if len(list.Gateways) != 2 || !list.ClusterMode || list.LastError != "" || list.Gateways[0].Queues+list.Gateways[1].Queues != 20 || list.Gateways[0].Queues == 0 {
			t.Errorf("%s says %+v", m.Name, list)
		}
		for _, g := range list.Gateways {
			if g.Self != (g.Name == m.Name) || g.LastError != "" {
				t.Errorf("%s says %+v", m.Name, g)
			}
		}
		queues, _, err := m.Server.Overview().List(t.Context(), "", "", 100)
		testcheck.Must(t, err)
		for _, q := range queues {
			if home, _ := f.Owner(q.Name); q.Home != home.Name {
				t.Errorf("%s says that %s is at %q, want %s", m.Name, q.Name, q.Home, home.Name)
			}
		}
	}
}

// Deleting a queue through a gateway other than its owner causes no lookup of its topic and no error log.
func TestDeletionElsewhereIsQuiet(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var log testcheck.Log
	f := teststack.NewFleet(t, teststack.FleetOptions{TCP: true, Log: &log}, "a", "b")
	for i := range 10 {
		name := fmt.Sprint("gone", i)
		q := f.All[0].CreateQueue(name, nil)
		home, others := f.Owner(name)
		home.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "x"})
		if got := home.Receive(q, nil); len(got) != 1 {
			t.Fatalf("received %v", got)
		}
		others[0].Call("DeleteQueue", object{"QueueUrl": q})
	}
	if lines := log.Lines("level="); len(lines) > 0 {
		t.Errorf("logged %q", lines)
	}
}

// A long poll reports that its queue was deleted even if its gateway's catalog lags behind the owner's.
func TestOwnerReportsDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		q := f.All[0].CreateQueue("polled", nil)
		home, others := f.Owner("polled")
		response := make(chan string, 1)
		go func() {
			defer close(response)
			response <- others[0].ErrorCode("ReceiveMessage", object{"QueueUrl": q, "WaitTimeSeconds": 20})
		}()
		testcheck.Sleep(time.Second)
		others[0].YDBLink.Lag.Store(int64(50 * time.Millisecond))
		home.Call("DeleteQueue", object{"QueueUrl": q})
		if got := <-response; !strings.Contains(got, "NonExistentQueue") {
			t.Errorf("the poll is answered with %s", got)
		}
	})
}

// A gateway whose catalog lags does not mistake a deleted queue for the one that it is asked to
// create or to delete.
func TestCreateAndDeleteCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{}, "a", "b")
		a, behind := f.All[0], f.All[1]
		q := a.CreateQueue("again", nil)
		behind.YDBLink.Lag.Store(int64(700 * time.Millisecond))
		deleted := make(chan struct{})
		go func() {
			defer close(deleted)
			a.Call("DeleteQueue", object{"QueueUrl": q})
		}()
		testcheck.Sleep(100 * time.Millisecond)
		a.ErrorCode("GetQueueUrl", object{"QueueName": "again"}) // its topic still exists
		behind.CreateQueue("again", nil)
		<-deleted

		a.Call("DeleteQueue", object{"QueueUrl": q})
		a.CreateQueue("again", nil)
		behind.Call("DeleteQueue", object{"QueueUrl": q})
		a.ErrorCode("GetQueueUrl", object{"QueueName": "again"})
	})
}
