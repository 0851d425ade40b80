// Package depth exports the depth, age and traffic of each queue as Prometheus metrics, and the lag of the other
// applications that read its topic. It only reads: it loads no queue, and reaches the topic server through package broker.
// A [Watch] gives the console the same measurements of those applications.
//
// A scrape of [Metrics] starts at most one refresh in the background, and Close waits for it. Metrics.mu and readers.mu
// guard the samples, and are not held during I/O.
package depth
