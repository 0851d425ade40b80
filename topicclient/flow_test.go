package topicclient_test

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// With these sizes, a backlog has four shares, and exceeds the buffer.
const smallBuffer, backlogCount, backlogSize = 400_000, 110, 4000

// probe writes a message to the given partitions every second, and returns the longest time until one was finished.
func (e events) probe(done *tally, seconds int, partitions ...int64) (longest time.Duration) {
	for range seconds {
		began := time.Now()
		want := done.probes() + len(partitions)
		for _, partition := range partitions {
			e.write(partition, "probe")
		}
		for done.probes() < want && time.Since(began) < 10*time.Minute {
			testcheck.Sleep(50 * time.Millisecond)
		}
		longest = max(longest, time.Since(began))
		testcheck.Sleep(time.Second - time.Since(began))
	}
	return longest
}

func (c *tally) probes() (count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.messages {
		if string(c.messages[i].Body) == "probe" {
			count++
		}
	}
	return count
}

// slowBacklog takes the given time for each message but the probes.
func slowBacklog(done *tally, each time.Duration) func(context.Context, []topicclient.Received) error {
	return func(_ context.Context, batch []topicclient.Received) error {
		for _, m := range batch {
			if string(m.Body) != "probe" {
				testcheck.Sleep(each)
			}
		}
		done.add(batch...)
		return nil
	}
}

// slowPartitionDelays has the longest delay of an idle partition beside a slow one.
var slowPartitionDelays = map[topicd.Profile]time.Duration{topicd.ProfileNewest: time.Second, topicd.ProfileCloud: 10 * time.Second, topicd.Profile244: 10 * time.Second}

func TestSlowPartitionDelaysIdleOnesOnlyBriefly(t *testing.T) {
	t.Parallel()
	for profile, limit := range slowPartitionDelays {
		t.Run(string(profile), func(t *testing.T) { testSlowPartition(t, profile, limit, smallBuffer, backlogCount, backlogSize) })
	}
}

// A cluster returns whole blobs of up to 8 MiB, whatever the credit.
func TestSlowPartitionWithWholeBlobsDelaysIdleOnesOnlyBriefly(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for profile, limit := range slowPartitionDelays {
		t.Run(string(profile), func(t *testing.T) { testSlowPartition(t, profile, limit, 0, 300, 200_000) })
	}
}

func testSlowPartition(t *testing.T, profile topicd.Profile, limit time.Duration, buffer int64, count, size int) {
	runEvents(t, topicd.Options{Profile: profile}, 8, func(t *testing.T, e events) {
		e.fill(1, count, size)
		sent := e.downloads()
		logger, log := newLogger()
		var done tally
		opts := topicclient.ConsumeOptions{Handler: slowBacklog(&done, 500*time.Millisecond), Batch: topicclient.BatchOptions{MaxMessages: 5}}
		e.consume(e.open(topicclient.ReaderOptions{BufferBytes: buffer, Logger: logger}), opts)

		longest := e.probe(&done, count/3, 1, 7)
		t.Log("the longest delay is", longest)
		if longest > limit {
			t.Errorf("an idle partition waited %v, want at most %v", longest, limit)
		}
		testcheck.Elapse(time.Duration(count) * time.Second)
		done.wantEachOnce(t, count+done.probes())
		if want := int64(count*size + done.probes()*len("probe")); sent.Load() != want || log.String() != "" {
			t.Errorf("%d bytes were downloaded, want %d; the log has %q", sent.Load(), want, log)
		}
	})
}

func TestLoopGivesIdlePartitionsATurnAfterEachBatch(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 2, func(t *testing.T, e events) {
		e.fill(1, backlogCount, backlogSize)
		var done tally
		r := e.open(topicclient.ReaderOptions{BufferBytes: smallBuffer})
		go func() {
			for batch, err := range r.Batches(t.Context(), topicclient.BatchOptions{MaxMessages: 2}) {
				if err != nil && t.Context().Err() == nil {
					t.Error(err)
				}
				_ = slowBacklog(&done, time.Second)(t.Context(), batch) // It never fails.
			}
		}()
		if longest := e.probe(&done, 20, 1); longest > 7*time.Second {
			t.Errorf("the idle partition waited %v", longest)
		}
		testcheck.Elapse(2 * time.Minute)
	})
}

// Together, the partitions have more than the buffer, even if each keeps only its share.
func TestManyStuckPartitionsDoNotFillTheBuffer(t *testing.T) {
	t.Parallel()
	const stuck, count = 8, 40
	inReaderProfiles(t, stuck+1, func(t *testing.T, e events) {
		e.fill(stuck, count, backlogSize)
		sent := e.downloads()
		var done tally
		mended := time.Now().Add(2 * time.Minute)
		r := e.open(topicclient.ReaderOptions{BufferBytes: smallBuffer})
		e.consume(r, topicclient.ConsumeOptions{Batch: topicclient.BatchOptions{MaxMessages: 2}, Handler: func(_ context.Context, batch []topicclient.Received) error {
			partition := batch[0].Partition
			if partition < stuck/2 && time.Now().Before(mended) {
				return errSinkDown
			}
			if partition < stuck {
				testcheck.Sleep(time.Until(mended))
			}
			done.add(batch...)
			return nil
		}})

		if longest := e.probe(&done, 1, stuck); longest > 25*time.Second {
			t.Errorf("the healthy partition waited %v at first", longest)
		}
		testcheck.Elapse(30 * time.Second)
		if longest := e.probe(&done, 30, stuck); longest > time.Second || r.Stats().BufferedBytes > smallBuffer {
			t.Errorf("the healthy partition waited %v, with the statistics %+v", longest, r.Stats())
		}
		testcheck.Elapse(2 * time.Minute)
		done.wantEachOnce(t, stuck*count+31)
		if sent.Load() > 2*stuck*count*backlogSize || r.Stats().Reconnects != 0 {
			t.Errorf("%d bytes were downloaded, with the statistics %+v", sent.Load(), r.Stats())
		}
	})
}

// Each batch takes so long that its partition seems to hang.
func TestTooManySlowPartitionsAreLoggedAndReadAtMostTwice(t *testing.T) {
	t.Parallel()
	const slow, count = 12, 30
	inReaderProfiles(t, slow+1, func(t *testing.T, e events) {
		e.fill(slow, count, backlogSize)
		sent := e.downloads()
		logger, log := newLogger()
		var done tally
		opts := topicclient.ConsumeOptions{Handler: slowHandler(&done, 20*time.Second), Batch: topicclient.BatchOptions{MaxMessages: 1}}
		e.consume(e.open(topicclient.ReaderOptions{BufferBytes: smallBuffer, Logger: logger}), opts)
		testcheck.Elapse(time.Hour)
		done.wantEachOnce(t, slow*count)
		if sent.Load() > 2*slow*count*backlogSize || !log.Has("have filled the buffer") {
			t.Errorf("%d bytes were downloaded; the log has %q", sent.Load(), log)
		}
	})
}

// overflow makes partition 0 exceed its share on any server, because small messages count for more in the Reader.
func (e events) overflow(opts topicclient.ReaderOptions, done *tally) (stop func()) {
	e.fill(1, 400, 1)
	opts.BufferBytes = 16_000
	return e.consume(e.open(opts), topicclient.ConsumeOptions{Handler: slowBacklog(done, time.Second), Batch: topicclient.BatchOptions{MaxMessages: 1}})
}

func TestIgnoredHoldOnlyDelays(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{Profile: topicd.Profile244}, 2, func(t *testing.T, e events) {
		accepted := &Ydb_Topic.StreamReadMessage_FromServer{Status: Ydb.StatusIds_SUCCESS, ServerMessage: &Ydb_Topic.StreamReadMessage_FromServer_InitResponse{
			InitResponse: &Ydb_Topic.StreamReadMessage_InitResponse{},
		}}
		defer e.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			request, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient)
			if topics := request.GetInitRequest().GetTopicsReadSettings(); len(topics) > 0 && len(topics[0].GetPartitionIds()) > 0 {
				return topicd.Fault{Response: accepted}
			}
			return topicd.Fault{}
		})()
		logger, log := newLogger()
		var done tally
		stop := e.overflow(topicclient.ReaderOptions{Logger: logger}, &done)
		e.probe(&done, 5, 1)
		testcheck.Elapse(7 * time.Minute)
		stop()
		done.wantEachOnce(t, 405)
		if got := log.Count("cannot pause partitions", "has not asked"); got != 1 {
			t.Errorf("got %d warnings, want 1: %s", got, log)
		}
	})
}

func TestReaderWithoutALoopGivesUpItsHeldPartitions(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{Profile: topicd.Profile244}, 2, func(t *testing.T, e events) {
		var holds atomic.Int64
		e.Control.OnReadSession(func(s topicd.ReadSessionEvent) { holds.Add(int64(len(s.Partitions))) })
		var done tally
		stop := e.overflow(topicclient.ReaderOptions{}, &done)
		testcheck.Elapse(5 * time.Second)
		stop()

		var stops atomic.Int64
		defer e.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			if request, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromClient); request.GetStopPartitionSessionResponse() != nil {
				stops.Add(1)
			}
			return topicd.Fault{}
		})()
		for _, want := range []int64{0, 1, 1} {
			testcheck.Elapse(8 * time.Second)
			if stops.Load() != want || holds.Load() != 1 {
				t.Errorf("got %d holds and %d confirmed stops, want 1 and %d", holds.Load(), stops.Load(), want)
			}
		}
	})
}

// The uncompressed batches of all partitions would take 100 MB. The test measures the heap, so it is not parallel.
func TestFailingHandlersKeepNoUncompressedBatches(t *testing.T) {
	testsize.Large(t)
	runEvents(t, topicd.Options{}, 50, func(t *testing.T, e events) {
		w, err := topicclient.OpenWriter(t.Context(), topicclient.WriterOptions{Driver: e.db, Topic: eventsTopic, Compression: topicclient.Zstd})
		testcheck.Must(t, err)
		messages := slices.Repeat([]topicclient.Message{{Body: []byte(strings.Repeat("x", 100_000))}}, 1000)
		for i := range messages {
			messages[i].GroupID = fmt.Sprint(i)
		}
		testcheck.Must(t, w.Write(t.Context(), messages...))
		testcheck.Must(t, w.Close(t.Context()))
		liveHeap := func() int64 {
			var stats runtime.MemStats
			runtime.GC()
			runtime.GC() // It empties the pools.
			runtime.ReadMemStats(&stats)
			return int64(stats.HeapAlloc)
		}

		before := liveHeap()
		r := e.open(topicclient.ReaderOptions{})
		e.consume(r, topicclient.ConsumeOptions{Handler: func(context.Context, []topicclient.Received) error { return errSinkDown }})
		testcheck.Elapse(time.Second)
		if grown := liveHeap() - before; grown > 10<<20 || r.Stats().Failures < 100 {
			t.Errorf("the heap has grown by %d bytes, with the statistics %+v", grown, r.Stats())
		}
	})
}

// A read of a blob uses up a quarter of a minute of its partition's quota, and the next read waits with its credit.
func TestBacklogsThatWaitForTheirQuotasDelayNoOtherPartition(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const backlogs, count, size = 5, 50, 256 << 10
	runEvents(t, topicd.Options{Profile: topicd.ProfileCloud, BlobBytes: 4 << 20}, backlogs+1, func(t *testing.T, e events) {
		e.fill(backlogs, count, size)
		testcheck.Must(t, e.db.Topic().Alter(t.Context(), eventsTopic,
			topicoptions.AlterWithPartitionWriteSpeedBytesPerSecond(128<<10), topicoptions.AlterWithPartitionWriteBurstBytes(128<<10)))

		// The second reader begins with the debts of the first.
		var done tally
		for _, seconds := range []int{5, 60} {
			r := e.open(topicclient.ReaderOptions{})
			stop := e.consume(r, topicclient.ConsumeOptions{Handler: slowBacklog(&done, 0)})
			longest := e.probe(&done, seconds, backlogs)
			t.Log("the longest delay is", longest)
			if longest > 5*time.Second {
				t.Errorf("the idle partition waited %v, want at most 5s", longest)
			}
			stop()
			e.close(r)
		}
		done.wantEachOnce(t, backlogs*count+done.probes())
	})
}
