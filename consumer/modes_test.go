package consumer_test

import (
	"context"
	"hash/crc32"
	"testing"
	"testing/synctest"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testsize"
)

// mode says whether the consumer's Home is coordinated. It decides when commit sessions are open, and how two consumers
// agree on an owner.
type mode string

const (
	soleMode mode = "sole" // no coordination, as with the embedded server
	homeMode mode = "home" // a Home assigns queues, as with a YDB cluster
)

// apply sets the mode in the options of a consumer that is the only gateway.
func (m mode) apply(o *consumer.Options) {
	if m == homeMode {
		o.Home = soleHome{coordinated: true}
	}
}

// run runs test as a subtest in virtual time.
func (m mode) run(t *testing.T, test func(*testing.T, mode)) {
	t.Helper()
	t.Run(string(m), func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, m) })
	})
}

// inEachMode runs test in both modes. Under -short and the race detector it runs in one, which the name
// of the test selects, so that those runs cover both modes in half the time.
func inEachMode(t *testing.T, test func(*testing.T, mode)) {
	t.Helper()
	for i, m := range []mode{soleMode, homeMode} {
		if !testing.Short() && !testsize.Race || crc32.ChecksumIEEE([]byte(t.Name()))%2 == uint32(i) {
			m.run(t, test)
		}
	}
}

// soleHome is the Home of a gateway that owns every queue.
type soleHome struct{ coordinated bool }

func (h soleHome) Coordinated() bool             { return h.coordinated }
func (soleHome) Here(string) bool                { return true }
func (soleHome) Mandate(string) bool             { return true }
func (soleHome) HandOff(context.Context, string) {}
func (soleHome) Changed() <-chan struct{}        { return nil }
