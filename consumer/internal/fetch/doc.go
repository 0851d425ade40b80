// Package fetch performs the random reads of a process: redeliveries, moves, searches and the
// catching up of subscriptions. It is not used for a partition's readahead.
//
// YDB responds to a read of a backlog with a whole blob of up to 8 MiB, and charges it to the
// partition's read quota even if the session has ended. So one rule applies to all callers:
//
//   - A partition has one random read in flight. Requests are served in arrival order.
//   - A read is never abandoned. A caller whose context ends leaves, and the read continues.
//   - The whole response is used. It serves every waiting request that it covers, and later ones while
//     its messages are in the body cache (cached.go). A caller can also keep them itself (Log.KeptBy).
//   - Paced requests are charged the whole response, and wait until that is paid at their rate.
//
// A Pool holds the state of all partitions. A Log is a caller's view of one partition.
//
// # Goroutines and locks
//
// Each partition that was read recently has one goroutine (fetcher.go). It ends when the partition has no
// requests, no cached messages and no debt. A long eviction that another share causes has a goroutine too.
// Pool.Close joins them. Pool.mu guards all state, and is not held during I/O. It is taken before the locks of package bodies.
package fetch
