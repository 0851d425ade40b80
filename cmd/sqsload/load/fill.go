package load

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"sqsgate/cmd/sqsload/series"
)

const (
	// fillTimeout bounds the filling of a queue that is to be drained.
	fillTimeout = 30 * time.Minute
	// fillPatience is how long a fill goes on while the queue accepts nothing.
	fillPatience = 30 * time.Second
)

// fill sends the backlog if the scenario has one, and replaces every message that is not acknowledged.
// It returns why the run was aborted, or "".
func (r *run) fill(ctx context.Context, begin time.Time) (cut string) {
	o := &r.options
	if !o.fills() {
		return ""
	}

	r.series.Phase("fill", begin)
	var stored atomic.Int64
	want := int64(o.Messages)
	unsent := newOutstanding(func() int64 { return want - stored.Load() }, fillPatience, time.Now())

	r.phase(ctx, &pacer{}, time.Now().Add(fillTimeout), func(w *worker) func(time.Time) bool {
		return func(due time.Time) bool {
			w.owed = 0
			tried := w.send(due, batchSize)
			stored.Add(int64(w.owed))
			if w.owed < tried {
				r.left.Add(int64(tried - w.owed))
				w.backoff = max(w.backoff, firstBackoff) // Rejected entries alone cause no backoff.
			}
			return tried > 0 && !unsent.over(time.Now())
		}
	})

	switch {
	case ctx.Err() != nil:
		return stopped
	case stored.Load() < want:
		return fmt.Sprintf("the queue accepted only %d of the backlog's %d messages in %.0f s", stored.Load(), want, time.Since(begin).Seconds())
	}

	if o.Scenario == Backlog {
		r.left.Store(1 << 62) // sends go on
	}
	return ""
}

// fillErrors returns a note on the errors of a run that ended in its fill, if it had any.
func fillErrors(s *series.Series) []string {
	counts := map[string]int64{}
	for _, p := range s.Points {
		for code, n := range p.Errors {
			series.Count(counts, code, n)
		}
	}
	if len(counts) == 0 {
		return nil
	}

	var all []string
	for _, code := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, fmt.Sprintf("%s (%d)", code, counts[code]))
	}
	return []string{"Errors while the queue was filled: " + strings.Join(all, ", ") + "."}
}
