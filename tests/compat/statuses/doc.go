// Command statuses runs the admin requests and commands of a table against a sqsgate binary, and compares
// their HTTP statuses and exit codes with those that the releases gave. See ../README.md.
//
// Usage:
//
//	statuses TABLE BINARY
//	statuses -record TABLE RELEASED_BINARY...
//
// It starts each binary as a server with a temporary data directory, on free ports of the loopback interface, and runs one case at a time.
package main
