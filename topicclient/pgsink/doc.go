// Package pgsink stores the messages of a topic in PostgreSQL, each exactly once and in its group's order. It calls one
// function with a transaction and a batch, and stores the partition's position in that transaction. If a message fails,
// its partition waits for the repair, unless [Options] say to reject the message.
//
// Any number of sinks and their instances can share the tables of [Schema]. Back them up together with your own tables.
//
// If the topic's name ends in ".fifo", the sink drops a message that repeats the group and the deduplication ID of one
// that it has passed, wherever the queue would: for five minutes of write time. A purge does not remove the original
// from your tables, so the sink also drops a write that repeats a purged one.
package pgsink
