// Package cluster tests what differs in front of a YDB cluster, which topicd imitates. Queue ownership, forwarded
// requests, failovers, and sharded queues belong here, and so do YDB's outages, schema quotas,
// permissions, clock and versions.
package cluster
