// Package testcheck has what the tests of all packages share: assertions, a log buffer, and the passing of virtual time.
// It imports nothing of this module, so any test can use it. Only tests import it.
package testcheck
