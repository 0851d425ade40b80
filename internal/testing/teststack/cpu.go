package teststack

import (
	"sync"
	"syscall"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
)

const benchCallers = 64

// MeasuredCalls is the number of calls that [CPUTime] makes.
const MeasuredCalls = 20 * benchCallers

// CPUTime returns the CPU time that the process uses while concurrent goroutines make [MeasuredCalls] calls in total.
func CPUTime(b *testing.B, call func()) time.Duration {
	var before, after syscall.Rusage
	testcheck.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &before))

	var all sync.WaitGroup
	for range benchCallers {
		all.Go(func() {
			for range MeasuredCalls / benchCallers {
				call()
			}
		})
	}
	all.Wait()

	testcheck.Must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}
