// Package simulation checks the history of seeded clients against the guarantees. TestSimulation runs several gateways
// under random faults. TestRounds makes every call in every state of a message, without faults, and checks that the queues
// deliver and keep exactly what they owe.
//
// New kinds of fault and new invariants belong here, but the scripted test of a bug belongs with its feature.
package simulation
