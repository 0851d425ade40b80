//go:build !race

package store

// damagePlaces is the number of positions at which a log is corrupted.
const damagePlaces = 100
