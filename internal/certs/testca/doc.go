// Package testca is a throwaway certificate authority for tests and benchmarks on the loopback
// interface. Its key exists only in memory. It has no goroutines and no locks.
package testca
