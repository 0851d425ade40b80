// Package audit writes the audit log: one JSON line for each administrative change and each denial.
//
// Call [Open] to get a [Log], pass each [Event] to [Log.Record], and call [Log.Close] at the end.
//
// Log.Record never blocks and never fails, so a full disk or a stalled pipe cannot stop requests.
// Records wait in a bounded buffer and failed writes are retried. Log.Err reports the problem, and
// records that did not fit are counted in the log itself once it accepts writes again. Records of
// requests that did not succeed are rate-limited and may fill only half of the buffer, so a flood
// of denials cannot displace the record of a change.
//
// A Log has one goroutine, which owns the file. One mutex guards the buffer and is never held
// during I/O. A nil *Log discards everything.
package audit
