// Command flaky finds flaky tests by repetition. `make test-repeat` runs it.
//
// It compiles the tests of each package once, and then runs the quick ones in rounds. Each run is a new process with
// another order of tests, so a panic or a deadlock ends only that run. The rounds use 1, 2 and 8 threads in turn,
// and a goroutine of this command keeps one CPU busy meanwhile. With TESTSIZE_SLOW set, the slow tests that are
// not long run too.
//
// The output of each failed run is kept in a file. At the end, the command lists the failures of each test, and exits
// with status 1 if there are any. An interrupt ends the rounds early, and still prints the list.
package main
