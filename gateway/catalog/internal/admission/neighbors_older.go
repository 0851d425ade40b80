package admission

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsgate/gateway/catalog/internal/scheme"
)

// Two deployments that first start together can both pass checkNeighbors before either has recorded its settings. Each
// start therefore checks again, and the deployment with the newer catalog log yields.

// emptyNeighborWatch is how long a gateway waits for an older, empty catalog log to get its settings. A gateway that
// checks its neighbors after this one's settings were recorded sees them, so only a delayed write can still arrive.
const emptyNeighborWatch = 10 * time.Minute

// olderCheck is the result of checkOlderNeighbors.
type olderCheck struct {
	empty []string // the older logs that have no records yet
}

// checkOlderNeighbors returns a *SettingsError if an older deployment serves this gateway's queues. An operator can
// skip the check by setting ChangeFrom to this gateway's own settings.
func (g *Gate) checkOlderNeighbors(ctx context.Context) (*olderCheck, error) {
	check := new(olderCheck)
	from := g.opts.ChangeFrom
	if !g.opts.RecordSettings || from != nil && *from == g.names.Deployment() {
		return check, nil
	}

	neighbors, err := g.findNeighbors(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range neighbors {
		if !n.isOlder {
			continue
		}
		isEmpty, err := g.checkNeighbor(ctx, n.log, 0, g.checkRecordedOverlap)
		if err != nil {
			return nil, err
		}
		if isEmpty {
			check.empty = append(check.empty, n.log)
		}
	}
	return check, ctx.Err()
}

// checkRecordedOverlap is like checkOverlap, but compares only the recorded settings. Single queues do not count, because a
// client of the other deployment could then stop this one just by looking a queue up.
func (g *Gate) checkRecordedOverlap(_ context.Context, other *Gate) error {
	recorded := other.log.Settings()
	if recorded == nil || !g.overlapsSettings(other.names.With(*recorded)) {
		return nil
	}
	return g.servedByError(other)
}

// watchOlderNeighbors runs beside the requests, and returns a *SettingsError if an older deployment serves this
// gateway's queues or begins to.
func (g *Gate) watchOlderNeighbors(ctx context.Context) error {
	select {
	case <-g.log.Admitted():
	case <-ctx.Done():
		return nil
	}

	check := g.older
	for failures := 0; check == nil; failures++ {
		var err error
		check, err = g.checkOlderNeighbors(ctx)
		if _, isConflict := errors.AsType[*SettingsError](err); isConflict {
			return err
		}
		if check == nil && !scheme.Backoff(ctx, failures) {
			return nil
		}
	}

	watches, ctx := errgroup.WithContext(ctx)
	for _, log := range check.empty {
		watches.Go(func() error {
			_, err := g.checkNeighbor(ctx, log, emptyNeighborWatch, g.checkRecordedOverlap)
			return err
		})
	}
	return watches.Wait()
}
