package process

import (
	"os"
	"runtime"
	"testing"
)

func TestOwnUsage(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the test needs Linux, because it reads /proc")
	}
	now, peak := Resident(os.Getpid())
	if now < 1<<20 || peak < now {
		t.Errorf("resident %d, at most %d", now, peak)
	}
	for OwnCPU() < 4*clockTick { // both clocks move
	}
	own := OwnCPU()
	proc, known := CPU(os.Getpid())
	if diff := own - proc; diff < -4*clockTick || diff > 4*clockTick || !known {
		t.Errorf("getrusage says %s, /proc says %s", own, proc)
	}
}

func TestUnknownProcess(t *testing.T) {
	now, peak := Resident(1 << 30)
	if _, known := CPU(1 << 30); known || now != 0 || peak != 0 {
		t.Error("a process that is not there uses something")
	}
}

func TestStartReportsWhyItFailed(t *testing.T) {
	dir := t.TempDir()
	if _, err := Start(t.Context(), "/nonexistent/binary", dir); err == nil {
		t.Error("started a binary that is not there")
	}
	if _, err := Start(t.Context(), "false", dir); err == nil {
		t.Error("a binary that ends at once passes for ready")
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

func TestBusyShareOfTheMachine(t *testing.T) {
	before := parseTicks("cpu  100 100 100 100 100 100 100 100 7 7\ncpu0 1 2 3 4 5 6 7 8 9 10\n")
	for stat, want := range map[string]float64{
		"cpu  200 110 120 140 110 105 105 110 99 99\n": 0.75,
		"cpu  150 100 100 100 100 100 100 100 7 7\n":   0, // too short to tell
		"cpu  9000 x": 0,
	} {
		if got := parseTicks(stat).BusySince(before); got != want {
			t.Errorf("%q: %g, want %g", stat, got, want)
		}
	}
	if runtime.GOOS == "linux" && MachineTicks().total == 0 {
		t.Error("the machine has no ticks")
	}
}
