// Command sqsimport prints the queues and SNS topics of a running endpoint as a configuration for
// sqsgate, and with --messages moves the queues' messages. `sqsgate import URL` and `sqsgate export URL` run it.
// It is a program of its own so that the server does not link the AWS SDK. See docs/migrating.md.
package main
