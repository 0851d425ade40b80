// Command sqsload generates load on any SQS endpoint. It measures throughput, latency
// and errors, and checks for lost, duplicate and out-of-order messages. It is only a
// client: it reaches a server through its ports and imports nothing from the gateway.
//
// "sqsload --help" lists the commands, and README.md describes them. An
// endpoint that is not a loopback address requires --allow-remote.
//
// The exit status is 0 on success, 2 for an invalid command line, and 1 for any other
// failure, such as a failed check, an aborted run or an unreadable report.
package main
