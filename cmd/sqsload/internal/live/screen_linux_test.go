package live

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"sqsgate/cmd/sqsload/series"
	"sqsgate/internal/testing/testsize"
)

// openTerminal creates a pseudo-terminal whose other end reads and never responds.
func openTerminal(t *testing.T) (terminal *os.File, shown func() string) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("there are no terminals here: %v", err)
	}
	number, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	if err := errors.Join(err, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(int(master.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 30, Col: 100}); err != nil {
		t.Fatal(err)
	}
	if terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		buffer := make([]byte, 4096)
		for {
			n, err := master.Read(buffer)
			all.Write(buffer[:n])
			if err != nil {
				return // the terminal is closed
			}
		}
	}()
	return terminal, func() string {
		if err := terminal.Close(); err != nil {
			t.Error(err)
		}
		<-ended
		_ = master.Close() // it is read to its end
		return all.String()
	}
}

// A terminal that ignores queries does not block the run, and its cursor is restored at the end.
func TestScreen(t *testing.T) {
	showOneFrame(t)
}

// The screen does not wait for a query to time out. This test measures real time.
func TestScreenClosesPromptly(t *testing.T) {
	testsize.Slow(t)
	begin := time.Now()
	showOneFrame(t)
	if took := time.Since(begin); took > 3*time.Second {
		t.Errorf("it took %s", took)
	}
}

func showOneFrame(t *testing.T) {
	t.Helper()
	terminal, shown := openTerminal(t)
	s := NewScreen(t.Context(), terminal, "the load", time.Minute)
	s.Show(series.Snapshot{Phase: "measured", Point: series.Point{To: 1, Calls: map[string]series.Call{"send": {Messages: 4321}}}})
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	got := shown()
	if !strings.Contains(got, "the load") || !strings.Contains(got, "4,321") {
		t.Errorf("shown: %q", got)
	}
	if hidden, visible := strings.LastIndex(got, "\x1b[?25l"), strings.LastIndex(got, "\x1b[?25h"); hidden > visible {
		t.Errorf("the cursor stays hidden: %q", got)
	}
}
