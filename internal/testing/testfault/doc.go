// Package testfault counts the effects of the faults that a simulation injects, so that a fault that
// reaches nothing fails the test instead of weakening it. It also keeps the history of a failed search.
// Only tests import it.
package testfault
