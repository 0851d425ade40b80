// Package peers is the transport between the gateways of a cluster
// (docs/adr/0016-a-queue-has-one-owner-among-several-gateways.md). It multiplexes opaque requests and responses over one
// gRPC stream per peer. A gateway runs a Server with a Handler, and sends requests with Conns.Do.
//
// The package is part of sqsgate's server, and its API can change in any release.
//
// Every connection starts with a mutual handshake, after TLS (if configured) and before HTTP/2.
// Each side states its database, state root and protocol versions, and proves knowledge of a shared
// secret with an HMAC over both sides' fresh nonces. No request is accepted without the handshake.
//
// The package runs one goroutine per in-flight request, up to 64 idle workers per stream, and a few
// goroutines per connection.
package peers
