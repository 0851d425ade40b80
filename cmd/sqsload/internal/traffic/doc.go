// Package traffic provides the connections and the message bodies of the benchmarks that do not use package load.
package traffic
