// Package libraries tests the packages publisher and worker together against the gateway, in
// virtual time. It has only tests.
//
// Both libraries use a client that injects faults and records their calls. That record, and not
// the libraries or the gateway, decides whether a message was lost, repeated, reordered or
// dead-lettered without being handled.
package libraries
