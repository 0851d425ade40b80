// Package definition has the form in which a gateway reports how a queue was defined, and in which an import
// reads that. Programs of different releases exchange it, so fields may only be added.
package definition
