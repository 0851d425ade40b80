// Package traffic provides the connections and the message bodies of the SNS and quota benchmarks.
package traffic
