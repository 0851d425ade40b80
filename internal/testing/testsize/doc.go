// Package testsize lets a test declare that it is slow. `make test` skips such tests, and other targets
// find them by these calls, which must therefore be in the test function itself, or in a helper that the Makefile names.
// Only tests import it.
package testsize
