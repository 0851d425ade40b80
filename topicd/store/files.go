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

// tableFile writes a table in large pieces of whole pages. Pebble makes two system calls for each
// block, both of which end within a page.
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

// SyncTo begins to write back what has left the buffer, which is never all.
func (t *tableFile) SyncTo(length int64) (fullSync bool, err error) {
	_, err = t.File.SyncTo(length)
	return false, err
}

const (
	// ampleProcessors leave one for requests while the log is synced, a memtable flushed and tables compacted.
	ampleProcessors = 4
	// maxTablePause bounds the pause behind a piece of a table.
	maxTablePause = 2 * time.Millisecond
	// behindSublevels of level 0 say that compactions fall behind; they begin at two.
	behindSublevels = 4
)

// paces reports whether the next table is written with pauses: where processors are few, and flushes
// and compactions keep up. If they stay behind, pebble stops all writes for seconds.
func paces(processors int, m *pebble.Metrics) bool {
	return processors < ampleProcessors && m.MemTable.Count <= 2 && m.Levels[0].Sublevels < behindSublevels
}

// pacedWriter pauses behind each piece for as long as it took to make and write it. The goroutines
// of a flush or compaction wake each other, so their processor never runs out of work, and only then
// does Go look for requests from the network; otherwise every 10 ms.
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

// logAheadBytes is by how much a write-ahead log grows.
const logAheadBytes = 256 << 10

var zeros [logAheadBytes]byte //nolint:gochecknoglobals // never changed

// logFile writes zeros ahead of a write-ahead log. The sync of a file that has grown commits the
// file system's journal, too, and takes half as long again as that of blocks that are written
// over. Pebble spares that only where it has an old log to write over; to its reader the zeros
// are an end like the rest of such a log.
//
// Pebble documents WriteAt only for files from OpenReadWrite. Logs come from Create and
// ReuseForWrite, where it works in v2.1.7 without moving the file offset. TestPebbleAssumptions
// fails if an upgrade changes that.
type logFile struct {
	vfs.File
	end  int64 // of what pebble has written
	size int64 // of the file
}

func newLogFile(f vfs.File) *logFile {
	l := &logFile{File: f}
	if info, err := f.Stat(); err == nil { // else zeros are written that are not needed
		l.size = info.Size()
	}
	return l
}

func (l *logFile) Write(p []byte) (int, error) {
	n, err := l.File.Write(p)
	if l.end += int64(n); err == nil && l.end > l.size {
		ahead, _ := l.WriteAt(zeros[:], l.end) // the log is whole without them
		l.size = l.end + int64(ahead)
	}
	return n, err
}
