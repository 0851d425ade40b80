// Package traffic counts, for each queue, what the clients of one gateway have sent, received and deleted.
// For the FIFO queues that the gateway owns, it also counts the sends that deduplication has dropped.
//
// A Table has the counts of every existing queue that has had traffic, so the catalog's limit on queues
// bounds it. The admin API and the console read a queue's recent counts from it. A Collector exports
// the totals of a bounded number of queues.
//
// The package starts no goroutine. Each queue has its own lock, and finding a queue takes none. Only the first
// request for a queue allocates. A Collector's lock orders scrapes, and requests never take it.
package traffic
