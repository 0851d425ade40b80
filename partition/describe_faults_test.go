package partition

import (
	"errors"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

func TestFirstSendOutlastsFaultyDescriptions(t *testing.T) {
	for name, inject := range map[string]func(*topicd.Control){
		"a split":        func(c *topicd.Control) { c.IncompleteDescriptions(standard.Path, 0, 2) },
		"failed lookups": func(c *topicd.Control) { c.FailLookups(standard.Path, 10) }, // more than one Describe retries
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, true, 1, 1, func(r *rig, p *Pool) {
				inject(r.control)
				r.mustSend(p, 100, 2*time.Second)
			})
		})
	}
}

// The writer of a lane is no call that Close waits for, so it can ask for a description afterwards.
func TestNoDescriptionAfterClose(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		seen, err := r.pool.Map(r.Context(), standard.Path)
		testcheck.Must(r, err)
		testcheck.Must(r, r.pool.Close(r.Context()))
		if _, err := r.pool.topic(standard.Path).refresh(r.Context(), seen); !errors.Is(err, ErrUnavailable) {
			r.Errorf("got %v, want ErrUnavailable", err)
		}
	})
}
