// Package peer counts the connections of each remote address, so that one address
// cannot have all of them.
//
// Table is that of a listener. Its Listener closes connections beyond the limits at
// once; ConnContext puts the Peer of a connection into the contexts of its requests.
// Addresses of IPv6 count by their /64, which is what one subscriber has. AwaitQuiet tells a
// server that stops when it can close them. Unwatched spares a request the watch for its
// client's going. TLSListener adds TLS, with the same limits and a bounded handshake.
//
// The package starts no goroutines. One mutex guards the map of peers, taken when a
// connection opens and closes.
package peer
