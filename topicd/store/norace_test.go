//go:build !race

package store

// corruptPlaces is the number of positions at which a log is corrupted.
const corruptPlaces = 100
