package mixed_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

func TestReaderGetsNoCopyForAQueue(t *testing.T) {
	t.Parallel()
	adding := topicclient.ReaderOptions{AddConsumer: true}
	move := func(action string) func(*testing.T, library) {
		return func(t *testing.T, l library) {
			closeSDK(t, l.mustOpenLedger(t, adding))
			testcheck.Elapse(time.Second)
			l.AdminCall(http.MethodPost, libraryQueue+"/readers/"+action, new(admin.ReaderResult))
		}
	}
	for name, c := range map[string]struct {
		// between runs after the message "early" is sent, and before "late".
		between func(t *testing.T, l library)
		want    []string
		// warned means that the gateway cannot tell that topicclient reads with the consumer.
		warned bool
	}{
		"added": {
			between: func(t *testing.T, l library) { l.wantLedger(t, adding, "early") },
			want:    []string{"late"},
		},
		"added in YDB": {
			between: func(_ *testing.T, l library) { l.addLedgerInYDB() },
			want:    []string{"early", "late"},
			warned:  true,
		},
		"skipped": {between: move("skip?reader=ledger&partition=0&offset=0"), want: []string{"late"}},
		"moved":   {between: move("seek?reader=ledger&to=end"), want: []string{"late"}},
		"started": {
			between: func(t *testing.T, l library) {
				l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true, StartAt: time.Now()})
			},
			want: []string{"late"},
		},
		"marked by 0.22": {
			between: func(_ *testing.T, l library) {
				marked := &Ydb_Topic.Consumer{Name: "ledger", ReadFrom: &timestamppb.Timestamp{Seconds: 100_000_061}}
				added := []*Ydb_Topic.Consumer{marked}
				l.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: libraryTopic, AddConsumers: added})
			},
			want: []string{"early", "late"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
				l.RunTasks()
				since := time.Now().UTC().Format(time.RFC3339)
				l.sendInOrder("early")
				testcheck.Sleep(time.Minute)
				c.between(t, l)
				l.sendInOrder("late")
				l.WantDrained(libraryQueue, "early", "late")

				testcheck.Sleep(time.Second)
				warnings := l.PreviewReplay(libraryQueue, "since="+since).Warnings
				if strings.Contains(fmt.Sprint(warnings), "ledger") != c.warned {
					t.Errorf("the preview has the warnings %q; want the reader in them: %t", warnings, c.warned)
				}
				l.AdminCall(http.MethodPost, libraryQueue+"/replays?all=true", new(admin.Replay))
				l.AwaitReplay(libraryQueue)
				l.wantLedger(t, topicclient.ReaderOptions{}, c.want...)
				l.WantDrained(libraryQueue, "early", "late")
			})
		})
	}
}

func (l library) mustOpenLedger(t *testing.T, opts topicclient.ReaderOptions) *topicclient.Reader {
	t.Helper()
	reader, err := l.openLedger(opts)
	testcheck.Must(t, err)
	return reader
}

func TestOnlyASeekBeforeTheStartTimeAltersTheTopic(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.sendInOrder("early")
		testcheck.Sleep(time.Minute)
		l.wantLedger(t, topicclient.ReaderOptions{AddConsumer: true, StartAt: time.Now()})
		l.sendInOrder("skipped", "late")

		allow := l.server.Control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if _, alters := p.Message.(*Ydb_Topic.AlterTopicRequest); alters {
				f.Status = Ydb.StatusIds_UNAUTHORIZED
			}
			return f
		})
		const skip = libraryQueue + "/readers/skip?reader=ledger&partition=0&offset=1"
		l.AdminCall(http.MethodPost, skip, new(admin.ReaderResult))
		l.wantLedger(t, topicclient.ReaderOptions{}, "late")

		const seek = libraryQueue + "/readers/seek?reader=ledger&to=oldest"
		w := l.AdminDo(admin.Options{}, http.MethodPost, seek)
		if !strings.Contains(w.Body.String(), "was interrupted") {
			t.Fatalf("got %d %s, want an interrupted seek", w.Code, w.Body)
		}
		allow()
		l.AdminCall(http.MethodPost, seek, new(admin.ReaderResult))
		l.wantLedger(t, topicclient.ReaderOptions{}, "early", "skipped", "late")
	})
}
