// Package bench is the command "sqsload bench", which runs the project's standard benchmarks.
// cmd/sqsload/BENCHMARKS.md describes their methods.
//
// Command.benchmarks lists them, and each has a file. A benchmark starts and stops its own servers,
// and adds its results to a report.Bench.
package bench
