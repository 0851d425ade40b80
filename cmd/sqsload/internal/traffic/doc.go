// Package traffic provides the connections and the message bodies of the SNS benchmarks.
package traffic
