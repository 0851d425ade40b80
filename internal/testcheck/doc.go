// Package testcheck has the assertions that the tests of all packages share. It imports nothing of this module, so
// any test can use it. Only tests import it.
package testcheck
