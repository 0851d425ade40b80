// Package pending keeps requests from overtaking the declarations, which are the queues and SNS topics of the
// configuration file. It does not apply them.
//
// A gateway serves requests while it applies its declarations: at startup in front of a cluster, and during a reset.
// Clients do not retry "does not exist", and they would create a missing queue with the wrong attributes. A new queue
// also exists before its redrive policy, and a new SNS topic before its subscriptions. A request that depends on
// something that is still missing therefore fails with [Err], which clients retry.
//
// A [Table] has an [Entry] for each declared queue and SNS topic. An entry is pending until this gateway has applied
// it. The code that applies the declarations reports its progress to the table, and requests consult their entry. What
// an entry lacks is read from the catalog, so the work of other gateways and of earlier processes counts too.
//
// The package starts no goroutine. Table.mu guards the progress, and is not held during I/O. A request for an entry that
// is not pending takes no lock of the table, and allocates nothing.
//
// Invariant: a request is authorized before its entry is checked, so a caller without permission cannot tell which names
// are declared.
package pending
