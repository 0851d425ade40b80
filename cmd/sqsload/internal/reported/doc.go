// Package reported decides which counts of a ledger are reported. A run, a merge and an HTML page share that rule.
// The package is pure.
package reported
