package topicd

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/internal/testing/testcheck"
)

// fillBlobs creates the topic "t" with a write speed of 128 KiB/s and 14 messages. With blobs of 1 MiB, they form
// three blobs of four messages and a head of two.
func (ts *testServer) fillBlobs(t *testing.T) {
	t.Helper()
	wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
		Path: "t", PartitionWriteSpeedBytesPerSecond: 128 << 10, Consumers: []*Ydb_Topic.Consumer{{Name: "c"}},
	}))
	w := ts.mustWriter(t, "t", "p", 0)
	for i := range 14 {
		w.write(int64(i+1), strings.Repeat("x", 256<<10))
	}
}

// readAt starts a session without a consumer at an offset of "t". It also returns the ID of the partition session.
func (ts *testServer) readAt(ctx context.Context, t *testing.T, offset, credit int64) (*reader, int64) {
	t.Helper()
	r, _ := ts.openReaderContext(ctx, t, &readInit{TopicsReadSettings: []*topicToRead{{Path: "t", PartitionIds: []int64{0}}}})
	id := r.recvStart().GetPartitionSession().GetPartitionSessionId()
	r.confirm(id, &offset, nil)
	r.credit(credit)
	return r, id
}

// recvData receives one read response, and returns its number of messages and its size.
func (r *reader) recvData(t *testing.T) (n int, size int64) {
	t.Helper()
	m := r.recv()
	if m.GetReadResponse() == nil {
		t.Fatalf("got %v, want a read response", m)
	}
	for _, b := range m.GetReadResponse().GetPartitionData()[0].GetBatches() {
		n += len(b.GetMessageData())
	}
	return n, m.GetReadResponse().GetBytesSize()
}

func TestReadsTakeWholeBlobs(t *testing.T) {
	cases := []struct {
		name           string
		offset, credit int64
		cluster, plain int // messages in the first response
	}{
		{"from the start of a blob", 0, 1, 4, 1},
		{"from the middle of a blob", 5, 1, 7, 1},
		{"with credit for part of a second blob", 0, 1<<20 + 1<<10, 8, 5},
		{"from the middle of the last blob", 10, 1, 3, 1},
		{"in the head", 12, 1, 1, 1},
		{"from an earlier blob again", 4, 1, 4, 1},
	}
	for _, profile := range []Profile{"", ProfileNewest} {
		virtual(t, Options{Profile: profile, BlobBytes: 1 << 20}, func(t *testing.T, ts *testServer) {
			ts.fillBlobs(t)
			for _, c := range cases {
				want := c.cluster
				if profile == "" {
					want = c.plain
				}
				r, _ := ts.readAt(t.Context(), t, c.offset, c.credit)
				if got, _ := r.recvData(t); got != want {
					t.Errorf("profile %q, %s: got %d messages, want %d", profile, c.name, got, want)
				}
			}
		})
	}
}

func chargedMetric(t *testing.T, reg *prometheus.Registry) int64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "sqsgate_topicd_read_charged_bytes_total" {
			return int64(f.GetMetric()[0].GetCounter().GetValue())
		}
	}
	return 0
}

// A blob costs 4 s of the read quota, and the burst covers 1 s.
func TestAbandonedReadsAreCharged(t *testing.T) {
	control := NewControl()
	reg := prometheus.NewRegistry()
	virtual(t, Options{Profile: ProfileCloud, BlobBytes: 1 << 20, Control: control, Registerer: reg}, func(t *testing.T, ts *testServer) {
		ts.fillBlobs(t)
		begin := time.Now()
		wantBlobAt := func(r *reader, want time.Duration) int64 {
			t.Helper()
			_, size := r.recvData(t)
			if got := time.Since(begin).Round(time.Second); got != want {
				t.Errorf("the blob arrived after %v, want %v", got, want)
			}
			return size
		}
		read := func(ctx context.Context) *reader {
			r, _ := ts.readAt(ctx, t, 0, 1)
			synctest.Wait()
			return r
		}
		size := wantBlobAt(read(t.Context()), 0)

		ctx, abandon := context.WithCancel(t.Context())
		read(ctx)
		abandon()
		second := read(t.Context())
		third := read(t.Context())
		wantBlobAt(second, 3*time.Second)
		wantBlobAt(third, 3*time.Second)
		wantBlobAt(read(t.Context()), 15*time.Second)

		if got := control.ChargedReadBytes("t"); got != 5*size {
			t.Errorf("%d bytes were charged, want five reads of %d", got, size)
		}
		if got := chargedMetric(t, reg); got != 5*size {
			t.Errorf("the metric is %d, want five reads of %d", got, size)
		}
	})
}

func TestStatusWaitsBehindRead(t *testing.T) {
	virtual(t, Options{Profile: ProfileCloud, BlobBytes: 1 << 20}, func(t *testing.T, ts *testServer) {
		ts.fillBlobs(t)
		r, id := ts.readAt(t.Context(), t, 0, 1)
		_, size := r.recvData(t)
		begin := time.Now()
		r.send(statusRequest(id))
		if r.recv().GetPartitionSessionStatusResponse() == nil || time.Since(begin) > 0 {
			t.Fatal("a session without a read in flight did not get its status at once")
		}
		r.credit(size)
		synctest.Wait()
		r.send(statusRequest(id))
		r.recvData(t)
		if m := r.recv(); m.GetPartitionSessionStatusResponse() == nil {
			t.Errorf("got %v after the data, want the status", m)
		}
	})
}

func TestReadFromAfterRestart(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Profile: ProfileNewest, BlobBytes: 1, Control: control}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1)
		w := ts.mustWriter(t, "t", "p", 0)
		second := time.Now().Truncate(time.Second).Add(time.Second)
		for i, ms := range []time.Duration{200, 700, 1200} {
			testcheck.Sleep(time.Until(second.Add(ms * time.Millisecond)))
			w.write(int64(i+1), "x")
		}
		first := func() int64 {
			r, _ := ts.openReader(t, &readInit{TopicsReadSettings: []*topicToRead{{
				Path: "t", PartitionIds: []int64{0}, ReadFrom: timestamppb.New(second.Add(500 * time.Millisecond)),
			}}})
			r.accept(0)
			r.credit(1)
			return r.take(1)[0].GetOffset()
		}
		if got := first(); got != 1 {
			t.Errorf("reading begins at %d, want 1", got)
		}
		control.RestartPartition("t", 0, false)
		if got := first(); got != 2 {
			t.Errorf("after a restart, reading begins at %d, want 2", got)
		}
	})
}

func TestSessionOutlivesDroppedTopic(t *testing.T) {
	virtual(t, Options{Profile: ProfileNewest}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1, "c")
		ts.fill(t, "t", 0, 2)
		direct, id := ts.readAt(t.Context(), t, 0, 1)
		direct.recvData(t)
		consumer := ts.mustReader(t, "t", "c")
		consumer.recvStart()
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "t"}))
		begin := time.Now()
		if stop := consumer.recv().GetStopPartitionSessionRequest(); stop == nil || stop.GetGraceful() || time.Since(begin) > 0 {
			t.Errorf("the consumer got the stop request %v after %v, want a forced one at once", stop, time.Since(begin))
		}

		direct.credit(1 << 20)
		synctest.Wait()
		direct.wantNothing(id)
		direct.wantEnd(Ydb.StatusIds_UNAVAILABLE, "restart pipe")
		if got := time.Since(begin).Round(time.Second); got != 10*time.Second {
			t.Errorf("the session ended after %v, want 10s", got)
		}

		consumer.wantEnd(Ydb.StatusIds_UNAVAILABLE, "unable to connect")
		if got := time.Since(begin).Round(time.Second); got != time.Minute {
			t.Errorf("the consumer's session ended after %v, want 1m", got)
		}
	})
}
