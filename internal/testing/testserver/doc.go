// Package testserver starts the topic server for the tests of other packages. Only tests import it.
//
// [Start] returns a server in this process, with its connection and its Control, and closes it when the test ends.
// It works in a synctest bubble. [Server.Listen] adds a loopback port, which needs real time.
//
// Without a profile, topicd is more lenient than any YDB cluster, so a test could pass on it and fail on a cluster.
// The server therefore has a profile by default, and a test in internal/testing/archtest rejects other ways to start one.
package testserver
