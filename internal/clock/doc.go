// Package clock gives a gateway its times. Its own wall clock can be wrong by any amount, and can be set at any moment.
//
// # The rule
//
//   - Measure a duration on the monotonic clock: keep a [time.Time], or convert it with [Steady] if it must be a number.
//   - Compare a write time, or a time that another gateway has stored, only with a [Clock].
//   - Use [Clock.Now] for whatever cannot be undone, [Clock.Server] for ages, and [Clock.Latest] to select all that exists.
//   - Do not let a stored time hold a clock back. A stored time in the future was taken from a clock that has been corrected since.
//
// The package starts no goroutine and takes no lock.
package clock
