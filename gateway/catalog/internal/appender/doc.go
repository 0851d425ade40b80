// Package appender writes records to the catalog's log. It does not read the log, and it does not decode records.
//
// Create an Appender with New, and keep Run running. Add queues a record and returns a channel for its outcome.
// Whoever reads the record back from the log passes that outcome to Complete. Blocked reports whether the log has
// stopped accepting records.
//
// Run owns the write session and works on its caller's goroutine. The other methods may be called from any
// goroutine. One mutex guards the queued records and their waiters, and it is not held during I/O.
package appender
