package store

import (
	"bufio"
	"errors"
	"io"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// tableWriteBytes is how much of a table is written at once.
const tableWriteBytes = 256 << 10

// tableFile buffers a table and writes it in large chunks of whole pages. Pebble makes two system calls for each
// block, and both end in the middle of a page.
type tableFile struct {
	vfs.File
	w *bufio.Writer
}

func newTableFile(f vfs.File, paced bool) *tableFile {
	var w io.Writer = f
	if paced {
		w = &pacedWriter{w: f, resumed: time.Now()}
	}
	return &tableFile{File: f, w: bufio.NewWriterSize(w, tableWriteBytes)}
}

func (t *tableFile) Write(p []byte) (int, error) { return t.w.Write(p) }
func (t *tableFile) Sync() error                 { return errors.Join(t.w.Flush(), t.File.Sync()) }
func (t *tableFile) SyncData() error             { return errors.Join(t.w.Flush(), t.File.SyncData()) }
func (t *tableFile) Close() error                { return errors.Join(t.w.Flush(), t.File.Close()) }

// SyncTo starts writing back the data that has left the buffer. It never reports a full sync.
func (t *tableFile) SyncTo(length int64) (fullSync bool, err error) {
	_, err = t.File.SyncTo(length)
	return false, err
}

const (
	// ampleCPUs leave one CPU for requests during a concurrent log sync, memtable flush and compaction.
	ampleCPUs = 4
	// maxTablePause bounds the pause after each chunk of a table.
	maxTablePause = 2 * time.Millisecond
	// behindSublevels sublevels in level 0 mean that compactions are falling behind. They start at two.
	behindSublevels = 4
)

// shouldPace reports whether the next table is written with pauses. That is the case if there are few CPUs, and
// flushes and compactions are keeping up. If they fall behind, pebble stalls all writes for seconds.
func shouldPace(processors int, m *pebble.Metrics) bool {
	return processors < ampleCPUs && m.MemTable.Count <= 2 && m.Levels[0].Sublevels < behindSublevels
}

// pacedWriter pauses after each chunk for as long as it took to produce and write it. The goroutines of a flush
// or compaction wake each other, so their processor is never idle. Go polls the network only when a processor is
// idle, or else every 10 ms.
type pacedWriter struct {
	w       io.Writer
	resumed time.Time
}

func (p *pacedWriter) Write(piece []byte) (int, error) {
	n, err := p.w.Write(piece)
	if worked := time.Since(p.resumed); worked > 0 {
		<-time.After(min(worked, maxTablePause))
	}
	p.resumed = time.Now()
	return n, err
}

// logAheadBytes is the increment by which a write-ahead log grows.
const logAheadBytes = 256 << 10

var zeros [logAheadBytes]byte //nolint:gochecknoglobals // never changed

// logFile preallocates a write-ahead log by writing zeros ahead of its end. Syncing a file that has grown also
// commits the file system's journal, and takes 1.5 times as long as syncing overwritten blocks. Pebble avoids
// that only when it recycles an old log. Its reader treats the zeros as the end of the log, like the remainder
// of a recycled one.
//
// Pebble documents WriteAt only for files from OpenReadWrite. Logs come from Create and
// ReuseForWrite, where it works in v2.1.7 without moving the file offset. TestPebbleAssumptions
// fails if an upgrade changes that.
type logFile struct {
	vfs.File
	end  int64 // end of the data that pebble has written
	size int64 // size of the file
}

func newLogFile(f vfs.File) *logFile {
	l := &logFile{File: f}
	if info, err := f.Stat(); err == nil { // on error, some zeros are written needlessly
		l.size = info.Size()
	}
	return l
}

func (l *logFile) Write(p []byte) (int, error) {
	n, err := l.File.Write(p)
	l.end += int64(n)
	if err == nil && l.end > l.size {
		ahead, _ := l.WriteAt(zeros[:], l.end) // the log is valid without them
		l.size = l.end + int64(ahead)
	}
	return n, err
}
