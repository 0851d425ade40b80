package consumer_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/internal/testcheck"
	"sqsgate/topicd"
)

// splitting runs test with a stack whose topic has one partition that can be
// split.
func splitting(t *testing.T, test func(t *testing.T, s *stack)) {
	t.Helper()
	splittingAs(t, topicd.ProfileNewest, test)
}

// splittingAs is splitting with a given cluster profile.
func splittingAs(t *testing.T, profile topicd.Profile, test func(t *testing.T, s *stack)) {
	t.Helper()
	inEachMode(t, withSplittingStack(profile, test))
}

func withSplittingStack(profile topicd.Profile, test func(t *testing.T, s *stack)) func(*testing.T, mode) {
	return func(t *testing.T, m mode) {
		s := openAs(t, vfs.NewCrashableMem(), profile, m.apply)
		defer s.close()
		s.createSplitting(topic)
		test(t, s)
	}
}

// A group waits for its oldest ancestor partition, even if the generation in between is empty and
// finished.
func TestGrandchildWaits(t *testing.T) {
	for name, restart := range restarts {
		t.Run(name, func(t *testing.T) {
			splitting(t, func(t *testing.T, s *stack) {
				s.write(0, grouped("g", "1")...)
				q := s.fifo()
				first := s.want(q, "1")["1"]
				testcheck.Must(s.t, s.control.Split(topic, 0))
				testcheck.Must(s.t, s.control.Split(topic, 1))
				s.write(3, append(grouped("g", "2"), grouped("h", "x")...)...)
				after(t, time.Second)
				s.delete(q, s.want(q, "x")["x"])
				s.hide(q, first, time.Hour)
				restart(s)
				q = s.fifo()
				s.wantNone(q, 10*time.Minute)
				s.delete(q, first)
				if got := bodies(s.receive(q, time.Second)); !slices.Equal(got, []string{"2"}) {
					t.Errorf("received %v after the group's first was deleted", got)
				}
			})
		})
	}
}
