// Package peers carries requests between the gateways before one database
// (docs/adr/0016-a-queue-has-one-home.md): bytes in, bytes out, over gRPC. What they mean is the
// caller's business.
//
// A connection begins with a greeting in both directions, below HTTP/2 and within TLS where there
// is some: each side says for which database it speaks and which protocols, and proves with fresh
// random numbers of both that it knows a secret of theirs. A connection without it carries nothing.
//
// Goroutines: one for each request at work, up to 64 of a stream that wait for the next, and some for each connection.
package peers
