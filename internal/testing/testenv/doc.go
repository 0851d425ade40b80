// Package testenv keeps the developer's environment out of tests.
package testenv
