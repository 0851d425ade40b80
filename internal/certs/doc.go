// Package certs loads TLS certificates from PEM files and replaces them while a server runs.
//
// Call [Load] to get a [Store], and [Store.Server] for the TLS configuration of a listener.
//
// A Store holds the certificate, key and CA bundle of one listener. Reload validates the files
// before it replaces anything, so a missing, half-written, mismatched or expired file leaves the
// previous ones in use. After [Store.ExpectPeers], so does a certificate that other gateways would
// reject. Client builds the configuration of a command-line client.
//
// The package starts no goroutines: the caller decides when to reload. A handshake takes no lock.
package certs
