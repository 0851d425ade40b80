// Package bench is the command "sqsload bench", which runs the project's standard benchmarks.
// docs/benchmarks.md and cmd/sqsload/BENCHMARKS.md have the results. The comment on each benchmark describes its method.
//
// Command.benchmarks lists them, and each has a file. A benchmark starts and stops its own servers,
// and adds its results to a report.Bench.
package bench
