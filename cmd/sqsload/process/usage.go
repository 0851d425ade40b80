package process

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// clockTick is the time unit of /proc/PID/stat, which is fixed on Linux.
const clockTick = 10 * time.Millisecond

// OwnCPU is the CPU time this process has used.
func OwnCPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0 // unknown
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// CPU returns the CPU time of another process. known is false if the process or /proc does not exist.
func CPU(pid int) (used time.Duration, known bool) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, false
	}
	// The second field, the command, may hold spaces; it ends with the last ')'.
	_, afterCommand, _ := bytes.CutLast(stat, []byte(")"))
	fields := bytes.Fields(afterCommand)
	if len(fields) < 13 || fields[0][0] == 'Z' || fields[0][0] == 'X' { // exited but not yet reaped
		return 0, false
	}
	user, _ := strconv.ParseInt(string(fields[11]), 10, 64)   // 0 if malformed
	system, _ := strconv.ParseInt(string(fields[12]), 10, 64) // likewise
	return time.Duration(user+system) * clockTick, true
}

// Resident returns the current and peak resident memory of a process.
func Resident(pid int) (now, peak int64) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0 // unknown
	}
	for line := range strings.Lines(string(status)) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		kib, err := strconv.ParseInt(fields[1], 10, 64)
		switch {
		case err != nil:
		case fields[0] == "VmRSS:":
			now = kib << 10
		case fields[0] == "VmHWM:":
			peak = kib << 10
		}
	}
	return now, peak
}

// LoadAverage is the number of runnable tasks over the last minute.
func LoadAverage() float64 {
	data, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return 0 // unknown
	}
	first, _, _ := strings.Cut(string(data), " ")
	load, _ := strconv.ParseFloat(first, 64) // 0 if malformed
	return load
}

// Ticks is the time that all cores of the machine have spent since it started, in clock ticks.
type Ticks struct{ idle, total int64 }

// MachineTicks returns the zero value if /proc does not exist.
func MachineTicks() Ticks {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return Ticks{} // unknown
	}
	return parseTicks(string(stat))
}

func parseTicks(stat string) (t Ticks) {
	// The later columns, for guests, repeat parts of these.
	var user, nice, system, idle, ioWait, irq, softIRQ, steal int64
	_, err := fmt.Sscanf(stat, "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ, &steal)
	if err != nil {
		return Ticks{} // unknown
	}

	t.idle = idle + ioWait
	t.total = t.idle + user + nice + system + irq + softIRQ + steal
	return t
}

// BusySince returns the share of the time since an earlier reading in which the cores were not idle.
// It returns 0 if that time is too short to tell.
func (t Ticks) BusySince(earlier Ticks) float64 {
	const minTicks = int64(time.Second / clockTick)

	total := t.total - earlier.total
	if total < minTicks {
		return 0
	}
	return 1 - float64(t.idle-earlier.idle)/float64(total)
}

// OS names system and architecture, with the kernel's release where known.
func OS() string {
	name := runtime.GOOS + "/" + runtime.GOARCH
	if release, err := os.ReadFile("/proc/sys/kernel/osrelease"); err == nil {
		name += " " + strings.TrimSpace(string(release))
	}
	return name
}
