// Package auth decides what a caller may do, from the rights and limits of its access key and from the policies of
// queues and SNS topics. It does not verify signatures (package sigv4), and does not evaluate policy documents
// (package policy). It only reads the catalog.
//
// A [Guard] checks a [Request]. Its methods return nil, or the error for the client:
//   - check.go and Guard.go: one action on one queue or SNS topic, and SNS deliveries;
//   - sharing.go: the further permissions that a shared YDB topic requires;
//   - lasting.go: the copies that the server will write on a caller's behalf;
//   - keylimit.go: the limits of an access key.
//
// [Policies] validates a policy before it is stored, compiles the stored ones, and warns of those that may not do what
// they say. It needs no server, so `sqsgate check` uses it too.
//
// The package starts no goroutine. Each mutex guards a cache or a list in its own type, and is not held during I/O.
//
// Invariants: a denial does not reveal whether a resource exists to a caller whose key does not cover it. Policies
// apply only to requests on the SQS port, so an operator can repair any policy.
package auth
