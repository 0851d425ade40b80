// Package cluster tests what several gateways must do together. Queue ownership, forwarded requests, failovers,
// format levels and sharded queues belong here.
package cluster
