package mixed_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // A sync.Pool keeps its items for one more collection.
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestBufferBytesBoundTheHeap(t *testing.T) {
	testsize.Large(t)
	const limit = 8 << 20
	for _, compression := range []topicclient.Compression{topicclient.Uncompressed, topicclient.Gzip, topicclient.Zstd} {
		for _, size := range []int{20, 20_000} {
			runLibrary(t, teststack.Options{}, compression, object{}, func(t *testing.T, l library) {
				w := l.openWriter(topicclient.WriterOptions{BufferBytes: limit, Compression: compression})
				defer closeSDK(t, w)
				m := topicclient.Message{GroupID: "a", DeduplicationID: "id", Body: []byte(strings.Repeat("paid ", size/5))}
				for range runtime.GOMAXPROCS(0) { // Each encoder allocates its tables at its first use.
					testcheck.Must(t, w.Write(t.Context(), m))
				}

				defer l.Control.HoldAcks(libraryTopic)()
				testcheck.Must(t, w.TryWriteAsync(t.Context(), m, nil))
				testcheck.Elapse(time.Millisecond)
				before := liveHeap()
				for i := 0; i < limit && w.TryWriteAsync(t.Context(), m, nil) == nil; i++ {
					m.GroupID = strconv.Itoa(i % 1000)
				}
				if grown := liveHeap() - before; grown < limit/2 || grown > limit*5/4 {
					t.Errorf("compression %d, %d bytes: a full buffer takes %d bytes, want about %d", compression, size, grown, limit)
				}
			})
		}
	}
}

func TestBulkJobSparesTheOtherGroups(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, onePartition(), func(t *testing.T, l library) {
		w := l.openWriter(topicclient.WriterOptions{BufferBytes: 16 * librarySpeed})
		defer closeSDK(t, w)
		var job sync.WaitGroup
		defer job.Wait()
		var stored []int
		job.Go(func() {
			for i := range 30 * 8 {
				testcheck.Must(t, w.WriteAsync(t.Context(), event("job", strings.Repeat(".", librarySpeed/8)), func(err error) {
					testcheck.Must(t, err)
					stored = append(stored, i)
				}))
			}
		})

		testcheck.Elapse(time.Second)
		for i := range 200 { // The group "steady" always has a message in the buffer.
			for _, group := range []string{"steady", fmt.Sprint("single-", i)} {
				began := time.Now()
				testcheck.Must(t, w.TryWriteAsync(t.Context(), event(group, "paid"), func(err error) {
					if took := time.Since(began); err != nil || took > 2*time.Second {
						t.Errorf("a message of the group %s took %v, with the error %v", group, took, err)
					}
				}))
			}
			testcheck.Sleep(50 * time.Millisecond)
		}

		job.Wait()
		testcheck.Must(t, w.Flush(t.Context()))
		if len(stored) != 30*8 || !slices.IsSorted(stored) {
			t.Errorf("the job's messages were stored as %v, want all in order", stored)
		}
	})
}

func TestSmallMessagesDoNotHoldUpLargeOnes(t *testing.T) {
	t.Parallel()
	opts := teststack.Options{Server: func(o *topicd.Options) {
		o.EnforceQuota = true
		o.Latency = 20 * time.Millisecond
	}}
	runLibrary(t, opts, topicclient.Uncompressed, object{"YdbMaxActivePartitions": "1"}, func(t *testing.T, l library) {
		var trickle sync.WaitGroup
		defer trickle.Wait()
		ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute)
		defer stop()
		trickle.Go(func() {
			for i := 0; l.writer.WriteAsync(ctx, event(fmt.Sprint("customer-", i), "paid"), nil) == nil; i++ {
				testcheck.Sleep(10 * time.Millisecond)
			}
		})

		testcheck.Sleep(time.Second)
		began := time.Now()
		for range 2 { // Each needs a request of its own.
			testcheck.Must(t, l.writer.WriteAsync(t.Context(), event("report", strings.Repeat(".", 600<<10)), nil))
		}
		testcheck.Must(t, l.writer.Flush(t.Context()))
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("two large messages took %v in a partition that is almost idle", took)
		}
	})
}

func TestBulkJobGetsTheWholeBufferInAnOutage(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.WithQuotas(0), topicclient.Uncompressed, onePartition(), func(t *testing.T, l library) {
		const limit = 16 * librarySpeed
		w := l.openWriter(topicclient.WriterOptions{BufferBytes: limit})
		defer closeSDK(t, w)
		fill := func(period time.Duration) int64 {
			ctx := l.within(period)
			for range 1000 {
				if w.WriteAsync(ctx, event("job", strings.Repeat(".", librarySpeed/8)), nil) != nil {
					break
				}
			}
			return w.Stats().BufferedBytes
		}

		if got := fill(10 * time.Second); got > limit*7/8 {
			t.Errorf("the job has %d bytes of %d while its partition works, want at most seven eighths", got, limit)
		}
		defer l.Control.HoldAcks(libraryTopic)()
		if got := fill(3 * time.Second); got < limit*63/64 {
			t.Errorf("the job has %d bytes of %d in an outage, want all", got, limit)
		}
	})
}

func TestCloseInsideAResultFunctionReturnsAtItsDeadline(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		w := l.openWriter(topicclient.WriterOptions{})
		resume := l.Control.HoldAcks(libraryTopic)
		var results sync.WaitGroup
		results.Add(2)
		testcheck.Must(t, w.WriteAsync(t.Context(), event("a", "first"), func(error) {
			defer results.Done()
			began := time.Now()
			err := w.Close(l.within(time.Second))
			if took := time.Since(began); took != time.Second || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("Close returned %v after %v, want the deadline's error after a second", err, took)
			}
		}))
		testcheck.Must(t, w.WriteAsync(t.Context(), event("a", "second"), func(error) { results.Done() }))
		resume()
		results.Wait()
	})
}

func TestLateCloseWaitsForARunningResultFunction(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Uncompressed, object{}, func(t *testing.T, l library) {
		w := l.openWriter(topicclient.WriterOptions{})
		running := make(chan struct{})
		returned := false
		testcheck.Must(t, w.WriteAsync(t.Context(), event("a", "first"), func(error) {
			close(running)
			testcheck.Sleep(100 * time.Millisecond)
			returned = true
		}))

		<-running
		wantError(t, w.Close(l.within(0)), context.DeadlineExceeded)
		if !returned {
			t.Error("Close has returned before the result function")
		}
	})
}

func TestLibraryWritesAnyNumberOfAttributes(t *testing.T) {
	t.Parallel()
	for _, count := range []int{10, 11, 101, 1500} { // The last ones need an envelope.
		runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
			subscriber := l.CreateQueue("audit.fifo", object{"FifoQueue": "true"})
			l.SubscribeRaw(l.CreateSNSTopic("feed.fifo", teststack.Attributes{"YdbTopic": libraryQueue}), "audit.fifo")

			m := event("a", "paid")
			m.Attributes = map[string]string{"total": "17", "message_deduplication_id": "mine"}
			m.AttributeTypes = map[string]string{"total": "Number"}
			for i := range count - 2 {
				m.Attributes[fmt.Sprint("header-", i)] = strconv.Itoa(i)
			}
			testcheck.Must(t, l.writer.Write(t.Context(), m))

			for _, queue := range []string{l.url, subscriber} {
				got := map[string]string{}
				for _, received := range l.Receive(queue, object{"MessageAttributeNames": []string{"All"}}) {
					attributes := teststack.Nested(received, "MessageAttributes")
					for name := range attributes {
						got[name] = teststack.Text(teststack.Nested(attributes, name)["StringValue"])
					}
					if dataType := teststack.Nested(attributes, "total")["DataType"]; dataType != "Number" {
						t.Errorf("%s: of %d attributes, the number has the type %v", queue, count, dataType)
					}
				}
				if !maps.Equal(got, m.Attributes) {
					t.Errorf("%s delivers %d of %d attributes, or other values", queue, len(got), count)
				}
			}
		})
	}
}
