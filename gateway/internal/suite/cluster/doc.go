// Package cluster tests gateways in front of a YDB cluster. Queue ownership, forwarded requests, failovers, format
// levels and sharded queues belong here, and so do YDB's outages, schema quotas, permissions, clock and versions.
package cluster
