package asynclog

import (
	"fmt"
	"io"
	"sync"
	"time"
)

const (
	// maxLogBytes bounds the lines that wait to be written to standard error.
	maxLogBytes = 1 << 20
	// flushTimeout bounds the wait for those lines at exit.
	flushTimeout = time.Second
)

// Writer writes log lines from its own goroutine, so that a blocked standard error does not
// stall the service. Lines beyond maxLogBytes are dropped and counted.
type Writer struct {
	w    io.Writer
	done chan struct{} // closed when the goroutine has ended

	mu      sync.Mutex
	more    sync.Cond
	waiting []byte
	dropped int
	closed  bool
}

// New starts the goroutine that writes to w. Close ends it.
func New(w io.Writer) *Writer {
	l := &Writer{w: w, done: make(chan struct{})}
	l.more.L = &l.mu
	go l.run()
	return l
}

// Write takes one line, as slog's handlers write them. It never fails.
func (l *Writer) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting)+len(line) > maxLogBytes {
		l.dropped++
		return len(line), nil
	}
	l.waiting = append(l.waiting, line...)
	l.more.Signal()
	return len(line), nil
}

func (l *Writer) run() {
	defer close(l.done)
	for {
		lines, ok := l.take()
		if !ok {
			return
		}
		// There is nowhere to report a failed write.
		_, _ = l.w.Write(lines)
	}
}

// take waits for lines. It returns false once the log is closed and empty.
func (l *Writer) take() (lines []byte, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.waiting) == 0 && l.dropped == 0 {
		if l.closed {
			return nil, false
		}
		l.more.Wait()
	}
	lines, l.waiting = l.waiting, nil
	if l.dropped > 0 {
		lines = fmt.Appendf(lines, "sqsgate: %d log lines were dropped because standard error was not read\n", l.dropped)
		l.dropped = 0
	}
	return lines, true
}

// Close waits at most flushTimeout for the lines to be written.
func (l *Writer) Close() {
	l.mu.Lock()
	l.closed = true
	l.more.Signal()
	l.mu.Unlock()
	select {
	case <-l.done:
	case <-time.After(flushTimeout): // the pipe is full: the goroutine ends with the process
	}
}
