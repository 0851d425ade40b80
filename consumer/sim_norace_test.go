//go:build !race

package consumer_test

const (
	simProcessors   = 0 // leaves GOMAXPROCS unchanged
	simSeedsDefault = 30
	slowness        = 1
)
