package store

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/wal"
)

// checkGaps rejects a store in which batches are missing between the tables and the write-ahead
// logs, or between two logs. Pebble does not notice that, and neither does checkAcked, because the
// last batch is there. It happens when an older log is missing or the MANIFEST is truncated; in the
// second case pebble would delete the tables that it no longer knows.
//
// recovered holds the paths of the logs that pebble has recovered.
func (s *Store) checkGaps(recovered []string) error {
	last, err := s.flushedRound()
	if err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	logs, err := wal.Scan(wal.Dir{FS: s.opts.FS, Dirname: s.opts.Dir})
	if err != nil {
		return openError(s.opts.FS, s.opts.Dir, err)
	}
	suspect := s.opts.FS.PathJoin(s.opts.Dir, "*.log")
	for i, log := range logs {
		_, path := log.SegmentLocation(0)
		if !slices.Contains(recovered, path) {
			continue
		}
		// checkAcked covers the end of the newest log, so that log need not be read in full.
		first, end, err := roundsOf(log, i == len(logs)-1)
		if err != nil {
			return fmt.Errorf("reading %s: %w", path, err)
		}
		if first > last+1 {
			return &corruptError{File: suspect, Err: fmt.Errorf("batches %d to %d are missing before %s", last+1, first-1, path)}
		}
		last = max(last, end)
		suspect = path
	}
	return nil
}

// flushedRound returns the number of the last batch that is in a table, or 0.
func (s *Store) flushedRound() (round uint64, err error) {
	it, err := s.db.NewIter(&pebble.IterOptions{OnlyReadGuaranteedDurable: true})
	if err != nil {
		return 0, err
	}
	if it.SeekGE(roundKey()) && bytes.Equal(it.Key(), roundKey()) && len(it.Value()) == 8 {
		round = binary.BigEndian.Uint64(it.Value())
	}
	return round, it.Close()
}

// roundsOf returns the numbers of the first and the last batch in a log, or zeros if it has none.
// With firstOnly it stops at the first.
func roundsOf(log wal.LogicalLog, firstOnly bool) (first, last uint64, err error) {
	r := log.OpenForRead()
	defer func() { err = errors.Join(err, r.Close()) }()
	var batch bytes.Buffer
	for key := roundKey(); first == 0 || !firstOnly; batch.Reset() {
		rec, _, err := r.NextRecord()
		if err == nil {
			_, err = io.Copy(&batch, rec)
		}
		if environmental(err) {
			return 0, 0, err
		}
		if err != nil {
			break // the end, which pebble has accepted
		}
		for entries := batchrepr.Read(batch.Bytes()); ; {
			_, k, value, ok, _ := entries.Next() // pebble has decoded the batch before
			if !ok {
				break
			}
			if bytes.Equal(k, key) && len(value) == 8 {
				last = binary.BigEndian.Uint64(value)
			}
		}
		first = cmp.Or(first, last)
	}
	return first, last, nil
}
