// Package auth authenticates the network clients of the topic server as its one static user. It does not
// authorize calls, and it stores nothing.
//
// Create an Authenticator with New. Its Login checks a password and issues a token, and its gRPC interceptors
// Unary and Stream check the token of each call. Admit does so before the request is read. Failed logins are
// rate-limited (attempts.go) and can lock the user (lockout.go).
//
// The package starts no goroutines. The rate limit and the lockout each have a mutex. The two are never held
// together, or during I/O.
package auth
