// Command sqsimport prints the queues of a running SQS endpoint as a configuration for sqsgate, and
// with --messages moves their messages. `sqsgate import URL` runs it. It is a program of its own so
// that the server does not link the AWS SDK. See docs/migrating.md.
package main
