package appender

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func newTestAppender() *Appender[string] {
	return New[string](Options{Topic: "/local/sqsgate/catalog", Producer: "p", Logger: slog.New(slog.DiscardHandler)})
}

func seqs(batch []pendingRecord) []int64 {
	var list []int64
	for _, p := range batch {
		list = append(list, p.seq)
	}
	return list
}

func TestAppenderForget(t *testing.T) {
	a := newTestAppender()
	for range 4 {
		if _, _, err := a.Add([]byte("record")); err != nil {
			t.Fatal(err)
		}
	}
	underway := a.batch()
	a.Abandon(2)
	if got := seqs(a.batch()); len(got) != 3 || got[0] != 1 || got[1] != 3 || got[2] != 4 {
		t.Errorf("left to write: %v", got)
	}
	if got := seqs(underway); got[0] != 1 || got[1] != 2 || got[2] != 3 || got[3] != 4 {
		t.Errorf("the batch under way has changed: %v", got)
	}
	a.acknowledged(3)
	if got := seqs(a.batch()); len(got) != 1 || got[0] != 4 {
		t.Errorf("after an acknowledgement: %v", got)
	}
	a.acknowledged(9)
	if a.bytes != 0 || len(a.batch()) != 0 {
		t.Errorf("%d bytes and %v are left", a.bytes, seqs(a.batch()))
	}
}

func TestAppenderSettle(t *testing.T) {
	a := newTestAppender()
	seq, response, err := a.Add([]byte("record"))
	if err != nil {
		t.Fatal(err)
	}
	a.acknowledged(seq) // in the log, but not read back yet
	select {
	case o := <-response:
		t.Fatalf("answered %v before the record came back", o)
	default:
	}
	a.Complete(seq, "first")
	a.Complete(seq, "second") // nobody waits any more
	if o := <-response; o != "first" {
		t.Errorf("outcome %q", o)
	}
}

func TestAppenderIsBounded(t *testing.T) {
	a := newTestAppender()
	for range maxPending {
		if _, _, err := a.Add([]byte("r")); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := a.Add([]byte("r")); !errors.Is(err, ErrBacklog) {
		t.Errorf("one record too many: %v", err)
	}

	a = newTestAppender()
	large := bytes.Repeat([]byte("r"), maxRequestBytes/2+1)
	for range 3 {
		if _, _, err := a.Add(large); err != nil {
			t.Fatal(err)
		}
	}
	if got := seqs(a.batch()); len(got) != 1 {
		t.Errorf("one request holds %v", got)
	}
	if _, _, err := a.Add(make([]byte, maxPendingBytes)); !errors.Is(err, ErrBacklog) {
		t.Errorf("bytes beyond the limit: %v", err)
	}
}

// A write that waits for a low write quota does not time out and is not resent.
func TestAppenderWaitsForTheQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{EnforceQuota: true})
		var log strings.Builder
		topics := server.Conn.Topics()
		a := New[string](Options{Topics: topics, Topic: "/local/log", Producer: "p", Logger: slog.New(slog.NewTextHandler(&log, nil))})
		const speed, records = 128 << 10, 20
		created, err := topics.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: a.topic, PartitionWriteSpeedBytesPerSecond: speed, PartitionWriteBurstBytes: speed,
		})
		if err := ydb.Operation(created.GetOperation(), err, nil); err != nil {
			t.Fatal(err)
		}
		for range records {
			if _, _, err := a.Add(make([]byte, 300<<10)); err != nil {
				t.Fatal(err)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			a.Run(ctx)
		}()
		testcheck.Elapse(records * 300 << 10 / speed * time.Second)
		if left := len(a.batch()); left > 0 {
			t.Errorf("%d records are not written", left)
		}
		cancel()
		<-done
		if log.Len() > 0 {
			t.Errorf("the session did not last: %s", log.String())
		}
	})
}

// An opening waits behind the writes of other gateways, and may take longer than ydb.ResponseTimeout.
func TestAppenderOpensBehindTheQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{})
		topics := server.Conn.Topics()
		a := New[string](Options{Topics: topics, Topic: "/local/log", Producer: "p", Logger: slog.New(slog.DiscardHandler)})
		created, err := topics.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: a.topic})
		if err := ydb.Operation(created.GetOperation(), err, nil); err != nil {
			t.Fatal(err)
		}
		server.Control.Delay("StreamWrite", 100, 7*time.Second)
		if _, _, err := a.Add([]byte("record")); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 13*time.Second)
		defer cancel()
		a.Run(ctx)
		if left := len(a.batch()); left > 0 {
			t.Errorf("%d records are not written", left)
		}
	})
}
