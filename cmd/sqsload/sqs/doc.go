// Package sqs is a minimal client of the Amazon SQS JSON protocol, for loads that share their cores
// with the server. A [Conn] uses blocking HTTP/1.1, reuses its buffers, and avoids reflection in
// sends, receives and deletes. It also has the few SNS calls that the fan-out benchmark needs.
//
// It is not a general-purpose client. It never retries, because a load test must see every failure and
// a retry would hide a duplicate. A Conn is not safe for concurrent use, except for Interrupt. It
// starts no goroutines and holds no lock during I/O.
package sqs
