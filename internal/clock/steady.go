package clock

import "time"

// start relates the monotonic clock to the Unix epoch.
var start = time.Now() //nolint:gochecknoglobals // the monotonic clock belongs to the process

// Steady converts a result of time.Now to nanoseconds that do not change when the wall clock is set. They count from
// about the Unix epoch, so 0 is long ago. They mean nothing to another process.
func Steady(t time.Time) int64 { return start.UnixNano() + int64(t.Sub(start)) }

// SteadyMillis returns the present as by Steady, in milliseconds.
func SteadyMillis() int64 { return Steady(time.Now()) / int64(time.Millisecond) }

// FromSteady is the inverse of Steady.
func FromSteady(ns int64) time.Time { return start.Add(time.Duration(ns - start.UnixNano())) }
