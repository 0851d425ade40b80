// Package simulation runs several gateways under seeded random faults, and checks the history of their clients
// against the guarantees. New kinds of fault and new invariants belong here, but the scripted test of a bug belongs
// with its feature.
package simulation
