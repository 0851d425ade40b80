package mixed_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

const ledgerPage = "/ui/queues/" + ledgerQueue

// wantAttention checks that the list of queues, Health and the queue's page all say that the reader ledger needs attention for
// a reason, or that none of them does if the reason is "".
func wantAttention(t *testing.T, v *teststack.Browser, reason string) {
	t.Helper()
	said := "The reader ledger " + reason
	wantMarks(t, v, map[string]string{"/ui/": "FIFO Reader ", "/ui/health": said, ledgerPage: said}, reason != "")
}

// wantMarks checks that each page shows its mark, or that none does.
func wantMarks(t *testing.T, v *teststack.Browser, marks map[string]string, shown bool) {
	t.Helper()
	for path, mark := range marks {
		text := teststack.PageText(v.WantPage(http.StatusOK, path))
		if strings.Contains(text, mark) != shown {
			t.Errorf("%s shows %.900s, want the mark %q: %t", path, text, mark, shown)
		}
	}
}

func TestConsoleLeadsToAStoppedReader(t *testing.T) {
	t.Parallel()
	eachSplitQueue(t, func(t *testing.T, l *splitQueue) {
		l.a.Drain(ledgerQueue)
		testcheck.Elapse(time.Minute)
		var reads atomic.Int64
		stopCounting := l.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "StreamRead" && p.Path == ledgerTopic {
				reads.Add(1)
			}
			return topicd.Fault{}
		})
		a, b := l.a.OpenConsole(console.Options{}), l.b.OpenConsole(console.Options{})
		for _, v := range []*teststack.Browser{a, b} {
			const problem = "The reader ledger is not connected. Its oldest message in partition 0 has waited for"
			const advice = "Start it. If it stops again, look at that message: " +
				"sqsgate readers peek orders.fifo ledger --partition 0"
			v.WantPage(http.StatusOK, "/ui/health", problem, advice)
		}
		stopCounting()
		if reads.Load() > 0 {
			t.Error("finding the reader has opened a read session")
		}

		wantAttention(t, a, "is not connected")
		page := b.WantPage(http.StatusOK, ledgerPage, "ledger another application 96", "waits for partitions 0, 1")
		if n := strings.Count(page, "<table>"); n != 1 {
			t.Errorf("the queue's page has %d tables, want one", n)
		}

		l.wantRead("ledger", l.sent)
		testcheck.Elapse(30 * time.Second)
		wantAttention(t, a, "")
		wantAttention(t, b, "")
	})
}

func TestConsoleMarksAConnectedReaderByTheAlertsRule(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, "", func(t *testing.T, l *splitQueue) {
		testcheck.Elapse(20 * time.Minute)
		r := l.open(topicclient.ReaderOptions{Consumer: "ledger"})
		defer closeSDK(t, r)
		testcheck.Elapse(time.Second)

		// One measurement cannot tell a stuck reader from one that is catching up.
		v := l.b.OpenConsole(console.Options{})
		wantAttention(t, v, "")
		testcheck.Elapse(30 * time.Second)
		wantAttention(t, v, "makes no progress")

		// The loop commits the first message when it asks for the second.
		handled := 0
		for _, err := range r.Messages(t.Context()) {
			testcheck.Must(t, err)
			handled++
			if handled == 1 {
				continue
			}
			marks := map[string]string{"/ui/": "FIFO Reader ", "/ui/health": "The reader ", ledgerPage: "no progress"}
			for range 10 {
				testcheck.Elapse(time.Minute)
				wantMarks(t, v, marks, false)
			}
			testcheck.Elapse(2 * time.Minute)
			wantAttention(t, v, "makes no progress")
			break
		}
	})
}

func TestQueuePageShowsAStandstillBeforeTheAlert(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, "", func(t *testing.T, l *splitQueue) {
		r := l.open(topicclient.ReaderOptions{Consumer: "ledger"})
		defer closeSDK(t, r)
		testcheck.Elapse(time.Second)
		v := l.b.OpenConsole(console.Options{})
		wantPage := func(want, unwanted string) {
			t.Helper()
			page := v.WantPage(http.StatusOK, ledgerPage, want)
			if text := teststack.PageText(page); strings.Contains(text, unwanted) {
				t.Errorf("the page shows %q: %s", unwanted, text)
			}
		}

		wantPage(" connected Partition 0: ", "no commit")
		testcheck.Elapse(5 * time.Second)
		wantPage("at offset 0, no commit for at least 5 s", "not committing")
		testcheck.Elapse(10 * time.Second)
		wantPage("The reader ledger has committed nothing in partition 0 for at least 15 s.", " connected ")
		wantPage("not committing", "no progress")

		// The loop commits the first message when it asks for the second.
		handled := 0
		for _, err := range r.Messages(t.Context()) {
			testcheck.Must(t, err)
			handled++
			if handled == 2 {
				testcheck.Elapse(5 * time.Second)
				wantPage(" connected Partition 0: ", "committed nothing")
				break
			}
		}
	})
}

func TestQueuePageLetsPartitionsWaitForTheirTurn(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, "", func(t *testing.T, l *splitQueue) {
		const queue = "wide.fifo"
		attributes := object{"FifoQueue": "true", "ContentBasedDeduplication": "true", "YdbMinActivePartitions": "8"}
		l.a.CreateQueue(queue, attributes)
		r, err := topicclient.OpenReader(t.Context(), topicclient.ReaderOptions{
			Driver: l.db, Topic: queue, Consumer: "ledger", AddConsumer: true,
		})
		testcheck.Must(t, err)
		defer closeSDK(t, r)
		for n := range 260 {
			l.a.SendGrouped(queue, fmt.Sprintf("%c%d", 'a'+n%26, n))
		}
		v := l.b.OpenConsole(console.Options{})
		warns := func() bool {
			page := v.WantPage(http.StatusOK, "/ui/queues/"+queue, "ledger")
			return strings.Contains(teststack.PageText(page), "committed nothing")
		}

		handled := 0
		for _, err := range r.Batches(t.Context(), topicclient.BatchOptions{MaxMessages: 2}) {
			testcheck.Must(t, err)
			testcheck.Elapse(5 * time.Second)
			if warns() {
				t.Fatalf("the page warns after %d batches, although the reader commits every 5 s", handled)
			}

			handled++
			if handled == 12 {
				testcheck.Elapse(15 * time.Second)
				if !warns() {
					t.Error("the page does not warn of a reader that has stopped in all partitions")
				}
				break
			}
		}
	})
}

func TestBannerNamesEachPlaceWithAStoppedReader(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		for _, name := range []string{"invoices", "jobs", "orders"} {
			s.Send(s.CreateQueue(name, nil), "first", "second")
			ledger := []*Ydb_Topic.Consumer{{Name: "ledger"}}
			s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/" + name, AddConsumers: ledger})
		}
		s.Call("DeleteQueue", object{"QueueUrl": "invoices"})

		v := s.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, "/ui/", "Partition 0: 2 messages, behind by",
			"Topic API readers need attention in jobs , in orders and in the topic of the deleted queue invoices .")
		health := v.WantPage(http.StatusOK, "/ui/health", "drop it: sqsgate readers drop invoices ledger")
		if n := strings.Count(health, "drop it:"); n != 1 {
			t.Errorf("Health suggests %d drops, want only that for the deleted queue", n)
		}
	})
}

func TestConsoleShowsATopicThatStaysForItsReaders(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, "", func(t *testing.T, l *splitQueue) {
		const kept = "Topics of deleted queues"
		l.add(topicclient.ReaderOptions{Consumer: "archive"})
		v := l.b.OpenConsole(console.Options{})
		v.WantPage(http.StatusOK, ledgerPage+"/partitions",
			"These readers keep the topic: archive , ledger", "sqsgate readers drop orders.fifo")
		deleteQueue := func() string { return v.Post(ledgerPage, "do", "delete", "confirm", ledgerQueue) }

		v.WantPage(http.StatusOK, deleteQueue(),
			"The queue was deleted. Its topic stays for its Topic API readers.", kept,
			"orders.fifo archive not connected", "orders.fifo ledger not connected", " 96 ")
		otherConsole := l.a.OpenConsole(console.Options{})
		otherConsole.WantPage(http.StatusOK, "/ui/health",
			"The topic of the deleted queue orders.fifo The reader archive is not connected")

		created := v.Post("/ui/", "do", "create", "name", ledgerQueue, "YdbMaxActivePartitions", "2")
		v.WantPage(http.StatusOK, created,
			"has inherited the topic's settings, and its 3 active partitions",
			"get its messages too: archive , ledger .")
		if strings.Contains(v.WantPage(http.StatusOK, "/ui/"), kept) {
			t.Error("the topic of an existing queue is listed as that of a deleted one")
		}

		deleteQueue()
		for i, reader := range []string{"archive", "ledger"} {
			l.apply("drop?reader=" + reader)
			testcheck.Elapse(30 * time.Second)
			page := v.WantPage(http.StatusOK, "/ui/")
			if strings.Contains(page, reader) || strings.Contains(page, kept) != (i == 0) {
				t.Errorf("after the drop of %s, the list shows %s", reader, teststack.PageText(page))
			}
		}
	})
}

func TestListDoesNotWaitForTheReadersOfManyQueues(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		const queues, last = 51, "/local/q150"
		for i := range queues {
			s.CreateQueue(fmt.Sprint("q", 100+i), nil)
		}
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: last, AddConsumers: []*Ydb_Topic.Consumer{{Name: "ledger"}}})
		s.Send("q150", "unread")

		var describes atomic.Int64
		defer s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if _, isRequest := p.Message.(*Ydb_Topic.DescribeTopicRequest); !isRequest || p.Path != last {
				return topicd.Fault{}
			}
			describes.Add(1)
			return topicd.Fault{Delay: time.Second}
		})()

		v := s.OpenConsole(console.Options{})
		began := time.Now()
		v.WantPage(http.StatusOK, "/ui/")
		if took := time.Since(began); took > 0 {
			t.Errorf("the list has waited for %v", took)
		}
		for range 7 {
			testcheck.Elapse(3 * time.Second)
			v.WantPage(http.StatusOK, "/ui/", "A Topic API reader needs attention in q150 .")
		}
		if n := describes.Load(); n > 3 {
			t.Errorf("eight pages have described the topic %d times, want at most three times", n)
		}
	})
}
