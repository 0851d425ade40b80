//go:build race

package store

// corruptPlaces is the number of positions at which a log is corrupted. It is small because the race detector
// makes each ten times slower.
const corruptPlaces = 12
