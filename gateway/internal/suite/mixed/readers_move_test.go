package mixed_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

func TestSeekDeliversExactlyThePreviewedMessages(t *testing.T) {
	t.Parallel()
	eachSplitQueue(t, func(t *testing.T, l *splitQueue) {
		held := l.a.Receive(ledgerQueue, object{"MaxNumberOfMessages": 1})[0]

		l.seek("ledger", l.timeOf(1), roundSize, 0)
		l.seek("ledger", "oldest", 0, roundSize)
		l.seek("ledger", l.timeOf(3), 3*roundSize, 0)
		l.wantRead("ledger", l.fromRound(3))

		l.seek("ledger", l.timeOf(5), 0, roundSize)
		l.wantRead("ledger", l.fromRound(5))

		for round, to := range map[int]string{0: "oldest", 1: l.timeOf(1), 3: l.timeOf(3)} {
			if !l.rewindsSplits() {
				l.wantRefusal("seek?reader=ledger&to="+to, http.StatusConflict, "before 25.1.2")
				continue
			}
			l.seek("ledger", to, 0, len(l.fromRound(round)))
			l.wantRead("ledger", l.fromRound(round))
		}

		l.b.Call("DeleteMessage", object{"QueueUrl": ledgerQueue, "ReceiptHandle": held["ReceiptHandle"]})
		wantGroupsInOrder(t, "the worker", append([]string{teststack.Text(held["Body"])}, l.b.Drain(ledgerQueue)...), l.sent)
	})
}

func TestSeekToTheEndSparesWhatArrivesAfterItsPreview(t *testing.T) {
	t.Parallel()
	eachSplitQueue(t, func(t *testing.T, l *splitQueue) {
		previewed := l.preview("seek?reader=ledger&to=end")
		l.sendRound()
		testcheck.Must(t, l.Control.Split(ledgerTopic, 2))
		l.sendRound()

		if got := l.apply("seek?reader=ledger&to=end&plan=" + previewed.Plan); got.Skipped != 6*roundSize || previewed.Skipped != got.Skipped {
			t.Errorf("previewed %d and skipped %d, want six rounds", previewed.Skipped, got.Skipped)
		}
		l.wantRead("ledger", l.fromRound(6))
	})
}

func TestSkipPassesExactlyOneMessage(t *testing.T) {
	t.Parallel()
	eachSplitQueue(t, func(t *testing.T, l *splitQueue) {
		l.wantRefusal("skip?reader=ledger&partition=3&offset=0", http.StatusConflict, "partition 3 waits for partition 1")
		l.wantRefusal("skip?reader=ledger&partition=0&offset=1", http.StatusConflict, "not the first uncommitted")
		l.wantRefusal("skip?reader=ledger&partition=9&offset=0", http.StatusBadRequest, "no partition 9")

		// Partition 2 is ahead of its sibling's children, and must keep its offset.
		l.seek("ledger", l.timeOf(3), 3*roundSize, 0)
		want := slices.Clone(l.fromRound(3))
		for range roundSize + 2 { // The last ones lie beyond the end of partition 1.
			m := l.preview("peek?reader=ledger").Message
			if m.Body.Text[1] != want[0][1] {
				t.Fatalf("the oldest message is %s, want one of the round of %s", m.Body.Text, want[0])
			}

			skip := fmt.Sprintf("skip?reader=ledger&partition=%d&offset=%d", m.Partition, m.Offset)
			if previewed, got := l.preview(skip), l.apply(skip); previewed.Message.ID != m.ID || got.Skipped != 1 || got.Repeated != 0 {
				t.Errorf("%s: the preview is %+v, and the result %+v", skip, previewed, got)
			}
			l.wantRefusal(skip, http.StatusConflict, "already past")
			want = slices.DeleteFunc(want, func(body string) bool { return body == m.Body.Text })
		}
		l.wantRead("ledger", want)

		if m := l.preview("peek?reader=ledger").Message; m != nil {
			t.Errorf("a reader that has caught up has the message %+v", m)
		}
		l.wantRefusal(fmt.Sprint("skip?reader=ledger&partition=2&offset=", l.committed("ledger")[2]), http.StatusConflict, "not the first uncommitted")
	})
}

func TestInterruptedSeekLosesNoOffsetAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	eachSplitQueue(t, func(t *testing.T, l *splitQueue) {
		moves := [][2]int{{0, 5}, {3, 5}, {5, 4}}
		if l.rewindsSplits() {
			moves = append(moves, [2]int{5, 3}, [2]int{3, 1})
		}

		for i, rounds := range moves {
			reader := fmt.Sprint("reader", i)
			l.add(topicclient.ReaderOptions{Consumer: reader})
			l.seek(reader, l.timeOf(rounds[0]), rounds[0]*roundSize, 0)

			seek := "seek?reader=" + reader + "&to=" + l.timeOf(rounds[1])
			before := l.committed(reader)
			after := slices.Clone(before)
			for _, m := range l.preview(seek).Moves {
				after[m.Partition] = m.To
			}

			// Each attempt gets one more commit than the last.
			for attempt := 0; !l.applyInterrupted(seek, attempt); attempt++ {
				for id, offset := range l.committed(reader) {
					if offset != before[id] && offset != after[id] {
						t.Errorf("rounds %v: partition %d is at %d, between the offsets %v and %v", rounds, id, offset, before, after)
					}
				}
				if attempt > 2*len(before) {
					t.Fatalf("rounds %v: the repetitions make no progress", rounds)
				}
			}
			l.wantRead(reader, l.fromRound(rounds[1]))
		}
	})
}

// applyInterrupted lets only so many CommitOffset calls of an action succeed, and reports whether that was enough.
func (l *splitQueue) applyInterrupted(action string, commits int) bool {
	l.t.Helper()
	var calls atomic.Int64
	defer l.Control.Intercept(func(p topicd.Passing) topicd.Fault {
		if _, commit := p.Message.(*Ydb_Topic.CommitOffsetRequest); commit && p.Path == ledgerTopic && calls.Add(1) > int64(commits) {
			return topicd.Fault{Status: Ydb.StatusIds_UNAVAILABLE}
		}
		return topicd.Fault{}
	})()

	w := l.b.AdminDo(admin.Options{}, http.MethodPost, ledgerQueue+"/readers/"+action)
	interrupted := w.Code == http.StatusServiceUnavailable && strings.Contains(w.Body.String(), "was interrupted")
	if interrupted != (calls.Load() > int64(commits)) || (!interrupted && w.Code != http.StatusOK) {
		l.t.Fatalf("%s with %d of %d commits: status %d with %s", action, commits, calls.Load(), w.Code, w.Body)
	}
	return !interrupted
}

func TestReaderWithAStartTimeCanBeMoved(t *testing.T) {
	t.Parallel()
	eachSplitQueue(t, func(_ *testing.T, l *splitQueue) {
		for _, name := range []string{"back", "skips"} {
			l.add(topicclient.ReaderOptions{Consumer: name, StartAt: l.rounds[5]})
		}

		m := l.preview("peek?reader=skips").Message
		l.apply(fmt.Sprintf("skip?reader=skips&partition=%d&offset=%d", m.Partition, m.Offset))
		l.wantRead("skips", slices.DeleteFunc(slices.Clone(l.fromRound(5)), func(body string) bool { return body == m.Body.Text }))

		l.seek("back", l.timeOf(4), 0, roundSize)
		l.wantRead("back", l.fromRound(4))
	})
}

func TestSeekPassesExpiredMessages(t *testing.T) {
	t.Parallel()
	eachSplitQueue(t, func(t *testing.T, l *splitQueue) {
		testcheck.Must(t, l.Control.Expire(ledgerTopic))
		l.sendRound()
		l.sendRound()

		l.seek("ledger", l.timeOf(7), roundSize, 0)
		l.seek("ledger", "oldest", 0, roundSize)
		l.wantRead("ledger", l.fromRound(6))
	})
}

func TestRefusedSeekMovesNoPartition(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, topicd.Profile244, func(t *testing.T, l *splitQueue) {
		testcheck.Must(t, l.Control.Split(ledgerTopic, 4))
		l.seek("ledger", "end", len(l.sent), 0)

		// Partitions 2 and 3 could be moved back, but 4 is finished.
		l.wantRefusal("seek?reader=ledger&to="+l.timeOf(5), http.StatusConflict, "before 25.1.2")
	})
}

// Before 25.1.2, a reader can commit in a child while its parent has a backlog.
func TestOffsetInAChildSurvivesASkipButNotASeek(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, topicd.Profile244, func(t *testing.T, l *splitQueue) {
		testcheck.Must(t, l.db.Topic().CommitOffset(t.Context(), ledgerQueue, 2, "ledger", 3))
		l.apply("skip?reader=ledger&partition=0&offset=0")
		if got, want := l.committed("ledger"), []int64{1, 0, 3, 0, 0}; !slices.Equal(got, want) {
			t.Errorf("the offsets are %v, want %v", got, want)
		}

		l.seek("ledger", "oldest", 0, 4)

		// After an upgrade of YDB, a commit in the child would skip the parent's backlog, so the parent comes first.
		testcheck.Must(t, l.db.Topic().CommitOffset(t.Context(), ledgerQueue, 2, "ledger", 3))
		commits := make(chan int64, 10)
		remove := l.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if commit, ok := p.Message.(*Ydb_Topic.CommitOffsetRequest); ok && p.Path == ledgerTopic {
				commits <- commit.GetPartitionId()
			}
			return topicd.Fault{}
		})
		l.seek("ledger", "oldest", 0, 3)
		remove()
		if first := <-commits; first != 0 {
			t.Errorf("the first commit names partition %d, want 0", first)
		}
		l.wantRead("ledger", l.sent)
	})
}

func TestSeekOutlastsItsClient(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, "", func(t *testing.T, l *splitQueue) {
		port := admin.New(admin.Options{API: l.a.Server.Overview(), Local: true})
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)

		l.Control.Delay("CommitOffset", 1, 2*time.Second)
		seek := "http://localhost/api/queues/" + ledgerQueue + "/readers/seek?reader=ledger&to=end"
		port.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodPost, seek, nil))
		l.wantRead("ledger", nil)
	})
}

func TestReaderCommandsAcceptTheTopicsPath(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, "", func(t *testing.T, l *splitQueue) {
		var list admin.ReaderList
		l.a.AdminCall(http.MethodGet, url.PathEscape(ledgerTopic)+"/readers", &list)
		if len(list.Readers) != 1 || list.Readers[0].Uncommitted != int64(len(l.sent)) {
			t.Errorf("got %+v, want the reader ledger with all messages", list.Readers)
		}
		l.a.AdminCall(http.MethodPost, url.PathEscape(ledgerTopic)+"/readers/seek?reader=ledger&to=end", new(admin.ReaderResult))
		l.wantRead("ledger", nil)

		if w := l.a.AdminDo(admin.Options{}, http.MethodGet, url.PathEscape("/other/"+ledgerQueue)+"/readers"); w.Code != http.StatusNotFound {
			t.Errorf("for a path in another database, got %d %s, want 404", w.Code, w.Body)
		}
	})
}

func TestSeekRefusesThePresentAndTheFuture(t *testing.T) {
	t.Parallel()
	runSplitQueue(t, "", func(_ *testing.T, l *splitQueue) {
		for _, to := range []string{"0", "0s", time.Now().UTC().Add(time.Minute).Format(time.RFC3339)} {
			l.wantRefusal("seek?reader=ledger&to="+to, http.StatusBadRequest, "use oldest, and to skip all messages use end")
		}
	})
}
