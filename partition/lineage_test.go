package partition

import (
	"fmt"
	"slices"
	"testing"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// A retried move must find its earlier write in any ancestor, also behind generations that it has never written to.
func TestRetriedMoveIsFoundInEveryGeneration(t *testing.T) {
	const splits = 4
	writers := map[string]func(*Pool) numberedWriter{
		"sequence": func(p *Pool) numberedWriter { return p.Sequence(standard.Path, "p") },
		"lanes":    func(p *Pool) numberedWriter { return p.Lanes(standard.Path, "p") },
	}

	for name, open := range writers {
		for written := range splits {
			t.Run(fmt.Sprintf("%s, generation %d", name, written), func(t *testing.T) {
				withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
					all := slices.Concat(inGroup(lowGroup, 1), inGroup(highGroup, 2), inGroup(lowGroup, 3, 4), inGroup(highGroup, 5))
					for generation := range splits {
						if generation == written {
							testcheck.Must(r, open(r.pool).Write(r.Context(), slices.Clone(all[:3])))
						}
						id, _ := r.described().ForGroup(lowGroup)
						testcheck.Must(r, r.control.Split(standard.Path, id))
					}

					testcheck.Must(r, open(r.newPool(Options{})).Write(r.Context(), tried(all)))
					r.want(1, 2, 3, 4, 5)
				})
			})
		}
	}
}
