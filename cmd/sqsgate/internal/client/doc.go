// Package client has the commands of sqsgate that call the admin API of a running gateway: queues,
// gateways, peek, messages, replay and readers. They know the gateway only through that API.
//
// Each command is a struct with its flags and a Run method. It embeds AdminPort, which finds the port
// and sends the requests. The parser must bind a context, Streams and Environment.
//
// Tests that need the whole command line and its exit status are in cmd/sqsgate.
package client
