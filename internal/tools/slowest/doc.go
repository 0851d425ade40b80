// Command slowest is CI's "go test". It passes on its arguments, and prints each package's result and what has failed. Then
// it lists the skipped tests and the slowest ones. In a run of the quick tests, those are all that exceed their limit.
package main
