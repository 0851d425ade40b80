// Package members computes which gateways serve a database and which of them owns a queue
// (docs/adr/0016-a-queue-has-one-owner-among-several-gateways.md).
//
// Each gateway publishes a [Registration]. A [Roster] is the membership that follows from all of
// them. The package is pure: it has no I/O, goroutine, lock or clock, so gateways that have read the
// same registrations agree. Package cluster publishes and reads them. FORMAT.md describes their format.
package members
