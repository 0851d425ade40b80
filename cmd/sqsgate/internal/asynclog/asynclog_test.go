package asynclog

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// pipe is a writer that blocks while nobody reads.
type pipe struct {
	read chan struct{}
	got  bytes.Buffer
}

func (p *pipe) Write(b []byte) (int, error) {
	<-p.read
	return p.got.Write(b)
}

// An unread log blocks no writer and buffers a bounded number of lines. When reading resumes, it
// reports how many lines were dropped.
func TestUnreadLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{read: make(chan struct{})}
		l := New(p)
		line := strings.Repeat("x", 99) + "\n"
		const lines = 2 * maxLogBytes / 100
		for range lines {
			if _, err := l.Write([]byte(line)); err != nil {
				t.Fatal(err)
			}
		}
		if len(l.waiting) > maxLogBytes {
			t.Errorf("%d bytes wait", len(l.waiting))
		}
		begin := time.Now()
		l.Close()
		if took := time.Since(begin); took != flushTimeout {
			t.Errorf("the end took %v", took)
		}
		close(p.read)
		<-l.done
		written := strings.Count(p.got.String(), line)
		said := fmt.Sprintf("sqsgate: %d log lines were dropped", lines-written)
		if written == 0 || !strings.Contains(p.got.String(), said) {
			t.Errorf("%d lines were written; the end is %.100q, want %q", written, p.got.String()[written*100:], said)
		}
	})
}

// All lines are written, in order, before close returns.
func TestLogIsFlushed(t *testing.T) {
	p := &pipe{read: make(chan struct{})}
	close(p.read)
	l := New(p)
	var want strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&want, "line %d\n", i)
		_, _ = fmt.Fprintf(l, "line %d\n", i) // never fails
	}
	l.Close()
	if got := p.got.String(); got != want.String() {
		t.Errorf("got %.200q", got)
	}
}
