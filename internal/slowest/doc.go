// Command slowest runs "go test" with its own arguments, and then lists the slowest tests. Like "go test", it prints a
// line for each package, and the output of what has failed. CI uses it in place of "go test".
package main
