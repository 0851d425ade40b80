// Package scaling tests queues at the limits of their throughput. Throttling, overload, partition splits and added
// partitions belong here.
package scaling
