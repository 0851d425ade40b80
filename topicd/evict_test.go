package topicd

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	dto "github.com/prometheus/client_model/go"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// smallDisk is an in-memory file system whose free space follows the size of the store's files.
type smallDisk struct {
	vfs.FS
	size atomic.Int64
}

func (d *smallDisk) GetDiskUsage(dir string) (vfs.DiskUsage, error) {
	names, err := d.List(dir)
	free := d.size.Load()
	for _, name := range names {
		if info, err := d.Stat(d.PathJoin(dir, name)); err == nil {
			free -= info.Size()
		}
	}
	return vfs.DiskUsage{TotalBytes: uint64(d.size.Load()), AvailBytes: uint64(max(free, 0))}, err
}

func onDisk(size int64) (*smallDisk, Options) {
	disk := &smallDisk{FS: vfs.NewMem()}
	disk.size.Store(size)
	return disk, Options{FS: disk, MemTableBytes: 1 << 20, MinFreeBytes: 8 << 20, EmptyPartitions: true, BlobBytes: 1, State: "/local/state"}
}

const piece = 128 << 10

// fillTopic creates a topic and writes n messages of the size piece.
func (ts *testServer) fillTopic(t *testing.T, path string, n int64, consumers ...string) {
	t.Helper()
	ts.createTopic(t, path, 1, consumers...)
	w := ts.mustWriter(t, path, "p", 0)
	for i := range n {
		w.write(i+1, zeros(piece))
	}
}

func (ts *testServer) commitTo(t *testing.T, path, consumer string, offset int64) {
	t.Helper()
	wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.CommitOffset(t.Context(), &Ydb_Topic.CommitOffsetRequest{Path: path, Consumer: consumer, Offset: offset}))
}

func (ts *testServer) wantStarts(t *testing.T, want map[string]int64) {
	t.Helper()
	for path, offset := range want {
		if got := ts.describe(t, path).GetPartitions()[0].GetPartitionStats().GetPartitionOffsets().GetStart(); got != offset {
			t.Errorf("%s starts at %d, want %d", path, got, offset)
		}
	}
}

// A consumer that keeps up, but commits late as a gateway does, lets a writer exceed the disk many times.
func TestFinishedMessagesMakeRoom(t *testing.T) {
	testsize.Long(t)
	const size, n = 16 << 20, 5 * (16 << 20) / piece
	_, o := onDisk(size)
	var log bytes.Buffer
	o.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	virtual(t, o, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1, "c")
		w := ts.mustWriter(t, "t", "p", 0)
		var written atomic.Int64
		var consumer sync.WaitGroup
		consumer.Go(func() {
			for range n { // each second makes room for many messages
				testcheck.Sleep(time.Second)
				offset := written.Load()
				ts.commitTo(t, "t", "c", offset)
				if offset == n {
					return
				}
			}
		})
		for i := range int64(n) {
			written.Store(w.write(i+1, zeros(piece)).GetWritten().GetOffset() + 1)
		}
		consumer.Wait()
		var evicted dto.Metric
		if err := ts.metrics.evicted.Write(&evicted); err != nil {
			t.Fatal(err)
		}
		if got := evicted.GetCounter().GetValue(); got < n-size/piece || got > n {
			t.Errorf("%v of %d messages are counted as evicted", got, n)
		}
	})
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "disk space is low") {
		t.Errorf("want one line about the evictions, got:\n%s", got)
	}
}

// The server stops before it has had the time to free space.
func TestShutdownDoesNotDeclareAShortDiskFull(t *testing.T) {
	disk, o := onDisk(1 << 30)
	var log bytes.Buffer
	o.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
	virtual(t, o, func(t *testing.T, ts *testServer) {
		ts.fillTopic(t, "t", 1, "c")
		disk.size.Store(7 << 20)
		ts.commitTo(t, "t", "c", 1)
	})

	if log.Len() > 0 {
		t.Errorf("the server logged:\n%s", &log)
	}
}

func TestEvictionKeepsWhatIsNeeded(t *testing.T) {
	testsize.Slow(t)
	disk, o := onDisk(1 << 30)
	virtual(t, o, func(t *testing.T, ts *testServer) {
		ts.fillTopic(t, "no-consumer", 10)
		ts.fillTopic(t, "two", 20, "a", "b")
		ts.commitTo(t, "two", "a", 20)
		ts.commitTo(t, "two", "b", 12)
		cut := strings.Repeat("n", 255)
		for path, offset := range map[string]int64{cut: 10, "done": 10, "state/journal/q__c": 4, "q.fifo": 10, "state/journal/q.fifo__c": 4, "state/catalog": 9} {
			ts.fillTopic(t, path, 10, "c")
			ts.commitTo(t, path, "c", offset)
		}
		testcheck.Sleep(time.Minute)
		ts.wantStarts(t, map[string]int64{"done": 0, "two": 0})

		disk.size.Store(7 << 20)
		testcheck.Sleep(time.Minute)
		want := map[string]int64{cut: 0, "no-consumer": 0, "two": 12, "done": 10, "state/journal/q__c": 4, "q.fifo": 0, "state/journal/q.fifo__c": 0, "state/catalog": 0}
		ts.wantStarts(t, want)
		if d := ts.Disk(); !d.Full || !d.Low || d.Available != 0 {
			t.Errorf("the disk is %+v, want it full", d)
		}
		testcheck.Sleep(3 * time.Minute) // the deduplication window ends now
		ts.wantStarts(t, want)
		testcheck.Sleep(time.Minute)
		want[cut], want["q.fifo"], want["state/journal/q.fifo__c"], want["state/catalog"] = 10, 10, 4, 9
		ts.wantStarts(t, want)
	})
}

func TestEvictionTakesTheOldestFirst(t *testing.T) {
	disk, o := onDisk(1 << 30)
	virtual(t, o, func(t *testing.T, ts *testServer) {
		for _, path := range []string{"c-old", "a-middle", "b-new"} {
			ts.fillTopic(t, path, 48, "c")
			ts.commitTo(t, path, "c", 48)
			testcheck.Sleep(time.Minute)
		}
		d := ts.Disk()
		if finished := d.Available - (d.Free - o.MinFreeBytes); d.Low || finished>>20 != 18 || d.Used < finished || d.Size != 1<<30 {
			t.Errorf("with 18 MiB of finished messages, the disk is %+v", d)
		}
		disk.size.Store(d.Size - d.Free + o.MinFreeBytes)
		testcheck.Sleep(time.Minute)
		ts.wantStarts(t, map[string]int64{"c-old": 48, "a-middle": 0, "b-new": 0})
	})
}

// A write waits briefly for commits. Once the disk counts as full, writes fail at once, but the retention can be
// lowered.
func TestFullDiskFailsFast(t *testing.T) {
	disk, o := onDisk(1 << 30)
	virtual(t, o, func(t *testing.T, ts *testServer) {
		ts.fillTopic(t, "t", 48)

		// The messages alone leave too little space. The used space also has logs, which the store frees under pressure.
		disk.size.Store(48*piece + o.MinFreeBytes - 1)

		rejectedAfter := func() time.Duration {
			began := time.Now()
			if _, m := ts.openWriter(t, &writeInit{Path: "t", ProducerId: "other"}); m.GetStatus() != Ydb.StatusIds_OVERLOADED {
				t.Fatalf("a write session on a full disk: %v", m)
			}
			return time.Since(began)
		}
		if first, second := rejectedAfter(), rejectedAfter(); first < time.Second || first > 2*time.Second || second != 0 {
			t.Errorf("the first write is rejected after %v, and the second after %v", first, second)
		}
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{Path: "t", SetRetentionPeriod: durationpb.New(time.Second)}))
		testcheck.Sleep(time.Minute)
		ts.mustWriter(t, "t", "p", 0).write(49, "x")
	})
}
