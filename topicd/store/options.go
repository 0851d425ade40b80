package store

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
)

// Options configures Open. Only Dir has no default.
type Options struct {
	Dir string // directory of the database; created when missing
	FS  vfs.FS // nil = the disk
	// MemoryBytes, if positive, replaces FS by a file system in memory of that size. Nothing is durable then.
	MemoryBytes int64

	CacheBytes    int64 // block cache, bytes; default 64 MiB
	MemTableBytes int64 // size of one memtable, bytes; at most four exist at a time; default 32 MiB, less on a disk below 1 GiB
	OpenFiles     int   // files that pebble keeps open; default 512
	QueueBytes    int64 // bytes of waiting ops; Submit blocks above it; default 64 MiB
	QueueOps      int   // number of waiting ops; default 16384

	// MinFreeBytes is the free disk space below which ops that need RoomData are rejected with ErrDiskFull.
	// Default 128 MiB.
	MinFreeBytes int64
	// ReserveBytes is the free disk space below which ops that need RoomReserve are rejected too. Pebble needs
	// this space to flush and compact the data that it has accepted. It must not exceed MinFreeBytes, and
	// defaults to half of it.
	ReserveBytes int64

	// VerifyBytes bounds how much of the tables and blob files has its checksums verified when
	// opening. Files beyond it are verified when they are read. Default 512 MiB,
	// negative = none.
	VerifyBytes int64

	// MaxLevel is the highest format level of the application that the store may be marked with; see
	// Store.RaiseLevel. Open and Verify reject a higher one with ErrVersion. 0 = any.
	MaxLevel uint32

	// Check lets the caller reject an existing store before anything is written to it. It runs after
	// the store's own checks and may only call methods that read. Open and Verify return its error.
	Check func(*Store) error

	Logger     *slog.Logger          // nil = discard
	Registerer prometheus.Registerer // nil = metrics are kept but not exported

	receiving bool // ReceiveBackup is checking the directory
}

func (o Options) withDefaults() Options {
	if o.MemoryBytes > 0 {
		o.FS = &memoryFS{MemFS: vfs.NewMem(), size: o.MemoryBytes}
		o.MinFreeBytes = cmp.Or(o.MinFreeBytes, min(o.MemoryBytes/4, 128<<20))
		o.MemTableBytes = cmp.Or(o.MemTableBytes, 8<<20) // A small one is reused early, which saves page faults.
	}
	o.FS = cmp.Or(o.FS, vfs.Default)
	o.CacheBytes = cmp.Or(o.CacheBytes, 64<<20)
	o.MemTableBytes = cmp.Or(o.MemTableBytes, 32<<20)
	o.QueueBytes = cmp.Or(o.QueueBytes, 64<<20)
	o.QueueOps = cmp.Or(o.QueueOps, 16384)
	o.OpenFiles = cmp.Or(o.OpenFiles, 512)
	o.MinFreeBytes = cmp.Or(o.MinFreeBytes, 128<<20)
	o.ReserveBytes = cmp.Or(o.ReserveBytes, o.MinFreeBytes/2)
	o.VerifyBytes = cmp.Or(o.VerifyBytes, 512<<20)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

func (o Options) validate() error {
	if o.Dir == "" {
		return errors.New("topic store: the data directory is not set")
	}
	validQueue := o.QueueBytes >= 1 && o.QueueOps >= 1
	if o.CacheBytes < 0 || o.MemTableBytes < 1<<10 || !validQueue {
		return fmt.Errorf("topic store: sizes must be positive (cache %d, memtable %d, queue %d bytes, %d ops)",
			o.CacheBytes, o.MemTableBytes, o.QueueBytes, o.QueueOps)
	}
	if o.MinFreeBytes < 0 || o.ReserveBytes < 0 || o.ReserveBytes > o.MinFreeBytes {
		return fmt.Errorf("topic store: the minimum free space (%d bytes) must be at least the reserve (%d bytes), and neither may be negative", o.MinFreeBytes, o.ReserveBytes)
	}
	return nil
}
