// Package teststack starts whole gateways for the tests of the packages below gateway. Only tests import it.
//
// A [Stack] is one gateway over an embedded topic server, and [Parts] says how it differs from the default.
// [InBubble] runs a test against a stack in virtual time. A [Fleet] is several gateways over one topic server.
// The other files have the clients of each API, and the faults that several suites inject.
//
// A helper belongs here only if at least two suites use it.
package teststack
