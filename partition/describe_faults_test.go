package partition

import (
	"testing"
	"time"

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
