// Package testport reserves TCP ports for tests that cannot listen on port 0, because they need an address before
// its server starts, or one that refuses connections. Only tests import it.
package testport
