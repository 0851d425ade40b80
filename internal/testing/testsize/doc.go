// Package testsize lets a test declare that it is slow. `make test` skips such tests, and `make test-bulk`
// finds them by these calls, which must therefore be in the test function itself. Only tests import it.
package testsize
