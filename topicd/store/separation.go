package store

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// minBlobValueBytes is the size from which a value goes into a blob file. It is less than the record of
	// nearly any message, and more than a partition's state.
	minBlobValueBytes = 64
	// maxBlobDepth is how many blob files with interleaved keys a table may refer to before a compaction merges
	// them. It bounds the size of the MANIFEST and the number of files that a scan opens. 100 equally busy queues
	// stay below it.
	maxBlobDepth = 512
	// Blob files are rewritten while more than blobGarbage of their total size is deleted data, those with the
	// most first. On a full disk the limit is fullDiskBlobGarbage.
	blobGarbage         = 0.2
	fullDiskBlobGarbage = 0.01
	// rewritePause is how long no blob file is rewritten after a rewrite has failed.
	rewritePause = time.Minute
)

// valueSeparation returns the current policy for blob files. A flush writes each message to a blob file, and
// compactions then move only its key and a reference. Pebble calls it for each flush and compaction.
func (s *Store) valueSeparation() pebble.ValueSeparationPolicy {
	policy := pebble.ValueSeparationPolicy{
		Enabled: true, MinimumSize: minBlobValueBytes, MaxBlobReferenceDepth: maxBlobDepth, TargetGarbageRatio: blobGarbage,
	}
	if Room(s.room.Load()) != RoomData {
		policy.MaxBlobReferenceDepth = math.MaxInt // merging needs space for a second copy
		policy.TargetGarbageRatio = fullDiskBlobGarbage
	}
	if failed := s.rewriteFailed.Load(); failed != nil && time.Since(*failed) < rewritePause {
		policy.TargetGarbageRatio = 1 // never
	}
	return policy
}

func (s *Store) beginRewrite(info pebble.BlobFileRewriteInfo) {
	s.checkedFS.rewriting.Store(new(s.blobPath(uint64(info.Input.DiskFileNum))))
}

// endRewrite handles the result of rewriting a blob file. Pebble would not report an error, and would retry at
// once, leaking the output file each time.
func (s *Store) endRewrite(info pebble.BlobFileRewriteInfo) {
	s.checkedFS.rewriting.Store(nil)
	if info.Err != nil && !errors.Is(info.Err, pebble.ErrCancelledCompaction) {
		s.rewriteFailed.Store(new(time.Now()))
		s.errorLog.report("cannot rewrite blob file", info.Err.Error())
	}
}

// blobSuffix ends the name of a blob file.
const blobSuffix = ".blob"

func (s *Store) blobPath(number uint64) string {
	return s.opts.FS.PathJoin(s.opts.Dir, fmt.Sprintf("%06d%s", number, blobSuffix))
}

// storedBytes returns the size of the live tables and blob files.
func (s *Store) storedBytes() int64 {
	m := s.db.Metrics()
	return m.Total().TablesSize + int64(m.BlobFiles.LiveSize)
}

// UsedBytes returns the size of the store's files, apart from those that are being written or deleted.
func (s *Store) UsedBytes() int64 {
	used := s.storedBytes()
	logs, _ := s.logs() // a directory that cannot be listed fails the next write
	for _, name := range logs {
		if info, err := s.opts.FS.Stat(s.opts.FS.PathJoin(s.opts.Dir, name)); err == nil {
			used += info.Size()
		}
	}
	return used
}
