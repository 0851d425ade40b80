// Package limits measures the baseline performance of the machine, so that a server's results can be
// stated relative to it. [Measure] times a bare net/http server under the send scenario, writes with
// one fdatasync each, and writes with group commit.
package limits
