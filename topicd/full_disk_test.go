package topicd

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

// usageFS reports the free space that the test sets.
type usageFS struct {
	vfs.FS
	avail atomic.Uint64
}

func (f *usageFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: f.avail.Load()}, nil
}

// As the disk fills up, messages and additions to the scheme are rejected first, while commits and a gateway's
// state topics still work. Then those are rejected too. Operations that free space are never rejected.
func TestDiskFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := &usageFS{FS: vfs.NewMem()}
		fs.avail.Store(1 << 40)
		ts, _ := startInMemory(t, Options{FS: fs, MinFreeBytes: 1 << 20, ReserveBytes: 1 << 10, State: "/local/state"})
		ts.createTopic(t, "t", 1, "c")
		ts.createTopic(t, "old", 1)
		ts.createTopic(t, "state/journal", 1)
		w, journal := ts.mustWriter(t, "t", "p", 0), ts.mustWriter(t, "state/journal", "j", 0)
		w.write(1, "a")
		journal.write(1, "a")
		commit := func(offset int64) (*Ydb_Topic.CommitOffsetResponse, error) {
			return ts.client.CommitOffset(t.Context(), &Ydb_Topic.CommitOffsetRequest{Path: "t", Consumer: "c", Offset: offset})
		}
		create := func(path string) (*Ydb_Topic.CreateTopicResponse, error) {
			return ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: path})
		}
		alter := func(path string) (*Ydb_Topic.AlterTopicResponse, error) {
			return ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{Path: path, AddConsumers: []*Ydb_Topic.Consumer{{Name: "new"}}})
		}

		fs.avail.Store(1<<20 - 1)
		w.request(1, message(2, "b"))
		w.wantEnd(Ydb.StatusIds_OVERLOADED, "Disk is full: messages are rejected until space is freed")
		if _, m := ts.openWriter(t, &writeInit{Path: "t", ProducerId: "other"}); m.GetStatus() != Ydb.StatusIds_OVERLOADED {
			t.Errorf("a new write session: %v", m)
		}
		wantStatus(t, Ydb.StatusIds_OVERLOADED)(create("t2"))
		wantStatus(t, Ydb.StatusIds_OVERLOADED)(create("statement"))
		wantStatus(t, Ydb.StatusIds_OVERLOADED)(alter("t"))
		wantStatus(t, Ydb.StatusIds_OVERLOADED)(Ydb_Scheme_V1.NewSchemeServiceClient(ts.conn).MakeDirectory(t.Context(), &Ydb_Scheme.MakeDirectoryRequest{Path: "/local/d"}))
		wantStatus(t, Ydb.StatusIds_SUCCESS)(commit(1))
		wantStatus(t, Ydb.StatusIds_SUCCESS)(create("state/more/journal"))
		wantStatus(t, Ydb.StatusIds_SUCCESS)(alter("state/journal"))
		if got := journal.write(2, "b").GetWritten().GetOffset(); got != 1 {
			t.Errorf("the journal goes on at %d, want 1", got)
		}
		if err := ts.Writable(); err != nil {
			t.Errorf("with the reserve left: %v", err)
		}

		fs.avail.Store(1<<10 - 1)
		journal.request(1, message(3, "c"))
		journal.wantEnd(Ydb.StatusIds_OVERLOADED, "Disk is full: all writes are rejected until space is freed")
		wantStatus(t, Ydb.StatusIds_OVERLOADED)(commit(0))
		wantStatus(t, Ydb.StatusIds_OVERLOADED)(create("state/other"))
		if err := ts.Writable(); err == nil {
			t.Error("without the reserve the server says that it stores")
		}
		drop, err := ts.client.DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "old"})
		wantStatus(t, Ydb.StatusIds_SUCCESS)(drop, err)

		fs.avail.Store(1 << 40)
		w, journal = ts.mustWriter(t, "t", "p", 0), ts.mustWriter(t, "state/journal", "j", 0)
		if w.init.GetLastSeqNo() != 1 || w.write(2, "b").GetWritten().GetOffset() != 1 {
			t.Error("the refused write left a trace")
		}
		if journal.init.GetLastSeqNo() != 2 || journal.write(3, "c").GetWritten().GetOffset() != 2 {
			t.Error("the refused write of the journal left a trace")
		}
	})
}

// holdsMessages reports whether a file of the store is a table or a blob file.
func holdsMessages(name string) bool {
	return strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob")
}

// The space of a dropped topic is reclaimed without further writes.
func TestDropFreesDisk(t *testing.T) {
	fs := vfs.NewMem()
	virtual(t, Options{FS: fs, DataDir: "data", MemTableBytes: 1 << 20}, func(t *testing.T, ts *testServer) {
		tables := func() (bytes int64) {
			testcheck.Sleep(10 * time.Second)
			names, err := fs.List("data")
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range names {
				if info, err := fs.Stat("data/" + name); err == nil && holdsMessages(name) {
					bytes += info.Size()
				}
			}
			return bytes
		}
		ts.createTopic(t, "t", 1)
		w := ts.mustWriter(t, "t", "p", 0)
		for i := range int64(40) {
			w.write(i+1, zeros(256<<10))
		}
		before := tables()
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: "t"}))
		if after := tables(); after >= before/10 {
			t.Errorf("%d of %d bytes are left", after, before)
		}
	})
}
