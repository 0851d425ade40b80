// Package admin reads the partitions of a queue from a gateway's admin API. Call [Connect], then
// [Connection.Source] to get a series.Source. Between polls, the only goroutines are those of the HTTP
// connection, which Close stops.
package admin
