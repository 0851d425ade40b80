package mixed_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/admin"
	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

func (l *splitQueue) readers(query string) []admin.Reader {
	l.t.Helper()
	var list admin.ReaderList
	l.b.AdminCall(http.MethodGet, ledgerQueue+"/readers"+query, &list)
	return list.Readers
}

func TestReadersAreListedWithoutReadingAMessage(t *testing.T) {
	t.Parallel()
	eachSplitQueue(t, func(t *testing.T, l *splitQueue) {
		l.a.CreateQueue(ledgerQueue+"@billing", object{"FifoQueue": "true"})
		l.add(topicclient.ReaderOptions{Consumer: "archive"})
		l.seek("ledger", l.timeOf(3), 3*roundSize, 0)
		testcheck.Elapse(time.Minute)

		var reads atomic.Int64
		defer l.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method == "StreamRead" && p.Path == ledgerTopic {
				reads.Add(1)
			}
			return topicd.Fault{}
		})()

		var got []string
		for _, r := range l.readers("") {
			got = append(got, fmt.Sprint(r.Name, " ", r.Connected, " ", r.Uncommitted, r.LastError))
		}
		if want := []string{"archive false 96", "ledger false 48"}; !slices.Equal(got, want) {
			t.Errorf("the readers are %q, want %q", got, want)
		}

		got = nil
		committed := l.committed("ledger")
		for _, p := range l.readers("?reader=ledger")[0].Partitions {
			got = append(got, fmt.Sprint(p.ID, p.Active, p.WaitsFor))
			hasAge := p.Uncommitted == 0 || p.AgeIsMinimum || p.AgeSeconds > 60
			if p.Offset != committed[p.ID] || p.Uncommitted != p.EndOffset-p.Offset || !hasAge {
				t.Errorf("got %+v, want the offset %d and an age of over a minute", p, committed[p.ID])
			}
		}
		if want := []string{"0 false []", "1 false []", "2 true []", "3 true [1]", "4 true [1]"}; !slices.Equal(got, want) {
			t.Errorf("the partitions and their unfinished ancestors are %q, want %q", got, want)
		}
		if reads.Load() > 0 {
			t.Error("listing the readers has opened a read session")
		}
	})
}

var readerChanges = []string{"seek?to=end&reader=", "skip?partition=0&offset=0&reader=", "drop?reader="}

func TestConnectedReaderIsNotChanged(t *testing.T) {
	t.Parallel()
	eachSplitQueue(t, func(t *testing.T, l *splitQueue) {
		defer closeSDK(t, l.open(topicclient.ReaderOptions{Consumer: "ledger"}))
		testcheck.Elapse(time.Second)

		for _, change := range readerChanges {
			l.wantRefusal(change+"ledger", http.StatusConflict, "the reader is connected")
		}
		if r, m := l.readers("")[0], l.preview("peek?reader=ledger").Message; !r.Connected || m.Body.Text != l.sent[0] || m.Group != "a" {
			t.Errorf("got the reader %+v with the message %+v", r, m)
		}
	})
}

func TestQueuesAreNotReaders(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, "", func(_ *testing.T, l *splitQueue) {
		l.a.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: ledgerTopic, AddConsumers: []*Ydb_Topic.Consumer{{Name: "adopted"}}})
		l.a.CreateQueue(ledgerQueue+"@adopted", object{"FifoQueue": "true"})
		l.a.CreateQueue(ledgerQueue+"@created", object{"FifoQueue": "true"})

		for _, change := range readerChanges {
			for _, consumer := range []string{"ydb-sqs-consumer", "adopted", "created"} {
				l.wantRefusal(change+consumer, http.StatusConflict, "not to a reader")
			}
			l.wantRefusal(change+"legder", http.StatusBadRequest, `its readers are [\"ledger\"]`)
			l.wantRefusal(change, http.StatusBadRequest, "reader is required")
		}

		l.apply("drop?reader=ledger")
		l.a.WantConsumers(ledgerTopic, "adopted", "created", "ydb-sqs-consumer")
	})
}

func TestInvalidReaderRequestsChangeNothing(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, "", func(_ *testing.T, l *splitQueue) {
		l.a.CreateQueue("other", nil)
		l.a.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/other", AddConsumers: []*Ydb_Topic.Consumer{{Name: "ledger"}}})
		var other admin.ReaderResult
		l.a.AdminCall(http.MethodGet, "other/readers/seek?reader=ledger&to=end", &other)
		plan := l.preview("seek?reader=ledger&to=end").Plan

		for action, text := range map[string]string{
			"seek?reader=ledger":                                   "to is required",
			"seek?reader=ledger&to=latest":                         "or oldest or end",
			"seek?reader=ledger&to=end&plan=":                      "plan is empty",
			"seek?reader=ledger&to=end&plan=" + other.Plan:         "plan is not from",
			"seek?reader=ledger&to=end&plan=" + plan[:len(plan)-4]: "plan is not from",
			"seek?reader=ledger&to=end&partition=0":                "is not known",
			"skip?reader=ledger&partition=0":                       "offset is required",
			"skip?reader=ledger&partition=0&offset=-1":             "must be an integer",
		} {
			l.wantRefusal(action, http.StatusBadRequest, text)
		}

		l.a.CreateYDBTopic("/local/foreign", 1, "ledger")
		for _, name := range []string{"foreign", "missing", "bad%20name"} {
			l.a.AdminGet(name+"/readers", http.StatusNotFound, nil)
		}
	})
}

func TestTopicOfADeletedQueueGoesWithItsLastReader(t *testing.T) {
	t.Parallel()
	eachSplitQueue(t, func(t *testing.T, l *splitQueue) {
		l.add(topicclient.ReaderOptions{Consumer: "archive"})
		l.add(topicclient.ReaderOptions{Consumer: "early"})
		wantDrop := func(reader, topic string) {
			t.Helper()
			for _, r := range []admin.ReaderResult{l.preview("drop?reader=" + reader), l.apply("drop?reader=" + reader)} {
				if r.DroppedTopic != topic || r.Skipped != int64(len(l.sent)) {
					t.Errorf("dropping %s: got %+v, want the topic %q and all messages", reader, r, topic)
				}
			}
		}

		wantDrop("early", "")
		l.a.Call("DeleteQueue", object{"QueueUrl": ledgerQueue})
		if l.log.Count("stays for its Topic API readers", "[archive ledger]", "sqsgate readers drop "+ledgerQueue) != 1 {
			t.Errorf("the log does not name the readers:\n%s", l.log)
		}

		wantDrop("archive", "")
		if m := l.preview("peek?reader=ledger").Message; m.Body.Text != l.sent[0] {
			t.Errorf("the deleted queue's reader has the message %+v", m)
		}
		wantDrop("ledger", ledgerTopic)
		l.a.WantNoYDBTopic(ledgerTopic)

		l.a.CreateQueue(ledgerQueue, object{"FifoQueue": "true"})
		l.a.WantDrained(ledgerQueue)
	})
}

func TestReadersThatAreDroppedTogetherLeaveNoTopic(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, "", func(t *testing.T, l *splitQueue) {
		l.add(topicclient.ReaderOptions{Consumer: "archive"})
		l.a.Call("DeleteQueue", object{"QueueUrl": ledgerQueue})

		l.Control.Delay("AlterTopic", 2, time.Second)
		var drops sync.WaitGroup
		for i, reader := range []string{"archive", "ledger"} {
			drops.Go(func() {
				if w := l.All[i].AdminDo(admin.Options{}, http.MethodPost, ledgerQueue+"/readers/drop?reader="+reader); w.Code != http.StatusOK {
					t.Errorf("dropping %s: %s", reader, w.Body)
				}
			})
		}
		drops.Wait()
		l.a.WantNoYDBTopic(ledgerTopic)
	})
}

func TestDropKeepsATopicThatIsForeignOrHasAQueue(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{Log: new(testcheck.Log)}, func(t *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/foreign", 1, "ledger")
		s.CreateQueue("foreign", nil)
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: "/local/foreign", DropConsumers: []string{"ydb-sqs-consumer"}})

		// The queue's consumer is missing, and may come back.
		s.CreateQueue("own", nil)
		s.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{
			Path: "/local/own", AddConsumers: []*Ydb_Topic.Consumer{{Name: "ledger"}}, DropConsumers: []string{"ydb-sqs-consumer"},
		})

		for queue, topic := range map[string]string{"foreign": "/local/foreign", "own": "/local/own"} {
			var result admin.ReaderResult
			s.AdminCall(http.MethodPost, queue+"/readers/drop?reader=ledger", &result)
			if described := s.DescribeYDBTopic(topic); described == nil || len(described.GetConsumers()) > 0 || result.DroppedTopic != "" {
				t.Errorf("%s: the result is %+v, and the topic %v", queue, result, described)
			}
		}
	})
}

func TestActionsOnReadersAreAudited(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	runSplitQueue(t, "", func(t *testing.T, l *splitQueue) {
		log, err := audit.Open(audit.Options{Path: path})
		testcheck.Must(t, err)
		l.a.AdminDo(admin.Options{Audit: log}, http.MethodGet, ledgerQueue+"/readers/peek?reader=ledger")
		for _, change := range []int{1, 1, 0, 2} {
			l.a.AdminDo(admin.Options{Audit: log}, http.MethodPost, ledgerQueue+"/readers/"+readerChanges[change]+"ledger")
		}

		var got []string
		for _, e := range teststack.AuditRecords(t, log, path) {
			got = append(got, fmt.Sprint(e.Action, " ", e.Resource, " ", e.Outcome, " ", e.Detail))
		}
		want := []string{
			"PeekMessages orders.fifo success shown 1; partition=0",
			"SkipReaderMessage orders.fifo success offset=0&partition=0&reader=ledger; skipped 1; repeated 0",
			"SkipReaderMessage orders.fifo failure offset=0&partition=0&reader=ledger",
			"SeekReader orders.fifo success reader=ledger&to=end; skipped 95; repeated 0",
			"DropReader orders.fifo success reader=ledger; skipped 0; repeated 0",
		}
		if !slices.Equal(got, want) {
			t.Errorf("got the records\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	})
}
