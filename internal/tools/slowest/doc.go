// Command slowest runs "go test" with its own arguments, and then lists the slowest tests and the skipped ones. Like
// "go test", it prints a line for each package, and the output of what has failed. CI uses it in place of "go test".
//
// If the variable SKIPPED_TESTS_FILE names an existing file, the skipped tests are appended to it instead of being printed.
package main
