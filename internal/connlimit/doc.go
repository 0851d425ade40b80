// Package connlimit limits the connections of a listener, in total and per remote address, so that one
// address cannot take all of them. IPv6 addresses are grouped by /64, the usual allocation of one
// subscriber. (Package peers, in contrast, is the transport between gateways.)
//
// Create one Table per listener, and wrap the listener with Table.Listener, which immediately
// closes connections over the limits. Table.TLSListener adds TLS with a bounded handshake. On an
// http.Server, ConnContext makes the connection's Peer available to its requests, and ConnState
// enables two features: AwaitQuiet waits during shutdown until connections can be closed, and
// Unwatched saves a request the cost of detecting a client disconnect.
//
// The package starts no goroutines. One mutex guards the map of peers, taken when a
// connection opens and closes.
package connlimit
