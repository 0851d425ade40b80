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

const barCells = 24

// progress shows how many messages have moved: on a terminal as a bar that is redrawn, elsewhere as a line every ten
// seconds. The moves print their own lines through it, so that those mix neither with the bar nor with each other.
// Output that cannot be written does not stop a move.
type progress struct {
	out      io.Writer
	terminal bool

	mu           sync.Mutex
	moved, total int
	shown        time.Time
	barWidth     int // of the bar on the terminal's last line; 0 if there is none
}

func newProgress(out io.Writer) *progress {
	f, ok := out.(*os.File)
	return &progress{out: out, terminal: ok && term.IsTerminal(f.Fd()), shown: time.Now()}
}

// Write prints whole lines.
func (p *progress) Write(lines []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
	return p.out.Write(lines)
}

// printf prints one line.
func (p *progress) printf(format string, args ...any) { _, _ = fmt.Fprintf(p, format+"\n", args...) }

// expect adds the messages of a queue whose move has begun to the total.
func (p *progress) expect(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total += n
}

// add counts moved messages. n is positive.
func (p *progress) add(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.moved += n
	p.total = max(p.total, p.moved)

	interval, end := 10*time.Second, "\n"
	if p.terminal {
		interval, end = 100*time.Millisecond, "\r"
	}
	if time.Since(p.shown) < interval {
		return
	}

	p.shown = time.Now()
	done := barCells * p.moved / p.total
	bar := fmt.Sprintf("[%s%s] %d of %d messages moved", strings.Repeat("#", done), strings.Repeat(".", barCells-done), p.moved, p.total)
	_, _ = io.WriteString(p.out, bar+end)
	if p.terminal {
		p.barWidth = len(bar)
	}
}

// finish removes the bar. No add may follow.
func (p *progress) finish() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
}

// erase removes the bar. p.mu is held.
func (p *progress) erase() {
	if p.barWidth > 0 {
		_, _ = io.WriteString(p.out, strings.Repeat(" ", p.barWidth)+"\r")
		p.barWidth = 0
	}
}
