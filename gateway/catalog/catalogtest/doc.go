// Package catalogtest provides a catalog for tests that need no topic server.
package catalogtest
