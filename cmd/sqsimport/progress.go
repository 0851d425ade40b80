package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/charmbracelet/x/term"
)

const barWidth = 24

// progress shows how many messages of a queue have moved: on a terminal as a bar that is redrawn,
// elsewhere as a line every ten seconds.
type progress struct {
	out      io.Writer
	name     string
	terminal bool

	mu           sync.Mutex
	moved, total int
	shown        time.Time
}

func newProgress(out io.Writer, name string, total int) *progress {
	f, ok := out.(*os.File)
	return &progress{out: out, name: name, total: total, terminal: ok && term.IsTerminal(f.Fd()), shown: time.Now()}
}

func (p *progress) add(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.moved += n
	p.total = max(p.total, p.moved)
	interval, end := 10*time.Second, "\n"
	if p.terminal {
		interval, end = 100*time.Millisecond, "\r"
	}
	if time.Since(p.shown) >= interval {
		p.show(end)
	}
}

// finish prints the last line. No add may follow.
func (p *progress) finish() { p.show("\n") }

func (p *progress) show(end string) {
	p.shown = time.Now()
	done := barWidth
	if p.total > 0 {
		done = barWidth * p.moved / p.total
	}
	// A progress line that cannot be written must not stop the move.
	_, _ = fmt.Fprintf(p.out, "[%s%s] %s: %d of %d messages moved%s", strings.Repeat("#", done), strings.Repeat(".", barWidth-done), p.name, p.moved, p.total, end)
}
