// Package cluster makes this process a member of the gateways that serve one database, and tells
// which gateway owns a queue (docs/adr/0016-a-queue-has-one-owner-among-several-gateways.md).
//
// Call [Start] to join, and [Cluster.Home] to find the owner of a queue. To stop, call [Cluster.Leave] and then
// [Cluster.Close]. Without Leave, the other gateways see a crash.
//
// Each gateway keeps a session on the coordination node <state-root>/members. The session holds a
// shared ephemeral semaphore whose data is the gateway's registration, and watches the other
// holders. The server evicts a gateway by expiring its session. Gateways also probe each other's
// peer ports and publish the results. Package members derives the membership from the registrations.
// If the server keeps the session of a dead gateway, the others ignore its registration because it is not renewed.
//
// Message safety does not depend on this package; journal fencing provides it. A wrong view of the
// membership costs only availability.
//
// Goroutines: one keeps the session, and one per other gateway probes it. A mutex guards all state.
// The roster is immutable and is read without the mutex.
package cluster
