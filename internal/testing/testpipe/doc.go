// Package testpipe connects an HTTP client and server in memory, so that they run in virtual time. Only tests
// import it.
//
// gRPC's bufconn does not suit net/http, which interrupts a read by setting a deadline and then clears it. With
// bufconn that deadline can still fire afterwards, and cancels the next request.
package testpipe
