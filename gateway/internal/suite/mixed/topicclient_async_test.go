package mixed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicclient/metrics"
	"sqsgate/topicd"
)

// results collects the results of asynchronous messages. It needs no lock, because a writer reports one at a time.
type results []error

func (r *results) add(err error) { *r = append(*r, err) }

func TestAsynchronousMessagesShareRoundTrips(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		const latency, count = 5 * time.Millisecond, 3000
		defer l.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if _, isResponse := p.Message.(*Ydb_Topic.StreamWriteMessage_FromServer); isResponse {
				return topicd.Fault{Delay: latency}
			}
			return topicd.Fault{}
		})()

		var want, reported []string
		var body []byte
		for i := range count {
			text := fmt.Sprint(i)
			want = append(want, text)
			body = append(body[:0], text...)
			testcheck.Must(t, l.writer.WriteAsync(t.Context(), topicclient.Message{GroupID: "a", Body: body}, func(err error) {
				if err == nil {
					reported = append(reported, text)
				}
			}))
		}
		testcheck.Must(t, l.writer.Write(l.within(12*latency), event("a", "last")))

		if stored := l.storedBodies(libraryTopic); !slices.Equal(reported, want) || !slices.Equal(stored, append(want, "last")) {
			t.Errorf("%d messages were reported and %d stored, or their order is wrong", len(reported), len(stored))
		}
	})
}

func TestFullBufferMakesTheCallerWaitOrFail(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		w := l.openWriter(topicclient.WriterOptions{BufferBytes: 25_000})
		defer closeSDK(t, w)
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(metrics.NewCollector(w))
		m := event("a", strings.Repeat(".", 10_000))

		resume := l.Control.HoldAcks(libraryTopic)
		testcheck.Must(t, w.TryWriteAsync(t.Context(), m, nil))
		testcheck.Must(t, w.TryWriteAsync(t.Context(), m, nil))
		wantError(t, w.TryWriteAsync(t.Context(), m, nil), topicclient.ErrBufferFull, topicclient.ErrNotWritten)
		wantError(t, w.WriteAsync(l.within(time.Second), m, nil), topicclient.ErrBufferFull, topicclient.ErrNotWritten, context.DeadlineExceeded)
		wantError(t, w.Flush(l.within(time.Second)), context.DeadlineExceeded)
		if got := testcheck.MetricSum(t, registry, "sqsgate_topicclient_buffered_bytes"); got < 20_000 || got > 25_000 {
			t.Errorf("the metric shows %v buffered bytes, want those of two messages", got)
		}

		time.AfterFunc(time.Second, resume)
		testcheck.Must(t, w.WriteAsync(t.Context(), event("a", strings.Repeat(".", 30_000)), nil))
		testcheck.Must(t, w.Flush(t.Context()))
		got := w.Stats()
		want := topicclient.WriterStats{Topic: libraryTopic, Written: 3, NotWritten: 2, WrittenBytes: 50_000, Sessions: got.Sessions}
		if got != want || testcheck.MetricSum(t, registry, "sqsgate_topicclient_messages_total") != 5 {
			t.Errorf("got %+v, want %+v, also in the metrics", got, want)
		}
	})
}

func TestAsynchronousFailureStopsOnlyItsGroup(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		defer l.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
			if messages := request.GetWriteRequest().GetMessages(); len(messages) > 0 && string(messages[0].GetData()) == "rejected" {
				return topicd.Fault{Delay: time.Second, Status: Ydb.StatusIds_BAD_REQUEST}
			}
			return topicd.Fault{}
		})()

		var got results
		testcheck.Must(t, l.writer.WriteAsync(t.Context(), event("a", "rejected"), got.add))
		testcheck.Elapse(time.Millisecond)
		testcheck.Must(t, l.writer.WriteAsync(t.Context(), event("b", "paid"), got.add))
		testcheck.Must(t, l.writer.WriteAsync(t.Context(), event("a", "buffered"), got.add))
		wantError(t, l.writer.Write(t.Context(), event("a", "waiting")), topicclient.ErrGroupStopped, topicclient.ErrNotWritten)
		if err := l.writer.Flush(t.Context()); err == nil || !strings.Contains(err.Error(), "BAD_REQUEST") || errors.Is(err, topicclient.ErrNotWritten) {
			t.Errorf("Flush: got %v, want the rejection", err)
		}
		if len(got) != 3 || got[0] == nil || got[1] != nil {
			t.Fatalf("got the results %v", got)
		}
		wantError(t, got[2], topicclient.ErrGroupStopped, topicclient.ErrNotWritten)
		wantError(t, l.writer.WriteAsync(t.Context(), event("a", "refused"), got.add), topicclient.ErrGroupStopped, topicclient.ErrNotWritten)

		l.writer.Resume()
		testcheck.Must(t, l.writer.WriteAsync(t.Context(), event("a", "resumed"), nil))
		testcheck.Must(t, l.writer.Flush(t.Context()))
		l.wantByGroup(map[string][]string{"a": {"resumed"}, "b": {"paid"}})
	})
}

func TestSlowPartitionDelaysNoAsynchronousMessageOfAnother(t *testing.T) {
	t.Parallel()
	attributes := object{"YdbPartitionWriteSpeedBytes": fmt.Sprint(librarySpeed), "YdbMinActivePartitions": "2", "YdbMaxActivePartitions": "2"}
	runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, attributes, func(t *testing.T, l library) {
		for _, m := range backlog(20) {
			m.GroupID = teststack.GroupInShard(0, 2)
			testcheck.Must(t, l.writer.WriteAsync(t.Context(), m, nil))
		}
		var got results
		testcheck.Must(t, l.writer.WriteAsync(t.Context(), event(teststack.GroupInShard(1, 2), "paid"), got.add))
		testcheck.Must(t, l.writer.Write(l.within(100*time.Millisecond), event(teststack.GroupInShard(1, 2), "shipped")))
		if len(got) != 1 || got[0] != nil {
			t.Errorf("got the results %v, want one success", got)
		}
	})
}

func TestCloseReportsEveryAsynchronousMessage(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		var got results
		writeTwo := func(w *topicclient.Writer) {
			for _, body := range []string{"sent", "buffered"} {
				testcheck.Must(t, w.WriteAsync(t.Context(), event("a", body), got.add))
				testcheck.Elapse(time.Millisecond)
			}
		}
		resume := l.Control.HoldAcks(libraryTopic)

		hasty := l.openWriter(topicclient.WriterOptions{})
		writeTwo(hasty)
		wantError(t, hasty.Close(l.within(time.Second)), context.DeadlineExceeded, topicclient.ErrClosed)
		if len(got) != 2 || !errors.Is(got[0], topicclient.ErrClosed) || errors.Is(got[0], topicclient.ErrNotWritten) {
			t.Fatalf("got the results %v, want an unknown outcome first", got)
		}
		wantError(t, got[1], topicclient.ErrNotWritten)
		wantError(t, hasty.Write(t.Context(), event("b", "late")), topicclient.ErrClosed, topicclient.ErrNotWritten)
		wantError(t, hasty.WriteAsync(t.Context(), event("b", "late"), got.add), topicclient.ErrClosed, topicclient.ErrNotWritten)

		got = nil
		writeTwo(l.writer)
		time.AfterFunc(time.Second, resume)
		closeSDK(t, l.writer)
		if !slices.Equal(got, results{nil, nil}) {
			t.Errorf("got the results %v, want two successes", got)
		}
		l.wantByGroup(map[string][]string{"a": {"sent", "sent", "buffered"}})
	})
}
