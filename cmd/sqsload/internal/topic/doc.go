// Package topic reads the partitions of a queue through the Topic API, and opens
// its topic to writers and readers of package topicclient.
package topic
