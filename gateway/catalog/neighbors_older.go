package catalog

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
func (c *Catalog) checkOlderNeighbors(ctx context.Context) (*olderCheck, error) {
	check := new(olderCheck)
	from := c.opts.ChangeFrom
	if !c.opts.RecordSettings || from != nil && *from == c.names.deployment() {
		return check, nil
	}

	neighbors, err := c.findNeighbors(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range neighbors {
		if !n.isOlder {
			continue
		}
		isEmpty, err := c.checkNeighbor(ctx, n.log, 0, c.checkRecordedOverlap)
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
func (c *Catalog) checkRecordedOverlap(_ context.Context, other *Catalog) error {
	recorded := other.recorded()
	if recorded == nil || !c.overlapsSettings(other.names.with(*recorded)) {
		return nil
	}
	return c.servedByError(other)
}

// watchOlderNeighbors runs beside the requests, and returns a *SettingsError if an older deployment serves this
// gateway's queues or begins to.
func (c *Catalog) watchOlderNeighbors(ctx context.Context) error {
	select {
	case <-c.caughtUp:
	case <-ctx.Done():
		return nil
	}

	check := c.admission.older
	for failures := 0; check == nil; failures++ {
		var err error
		check, err = c.checkOlderNeighbors(ctx)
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
			_, err := c.checkNeighbor(ctx, log, emptyNeighborWatch, c.checkRecordedOverlap)
			return err
		})
	}
	return watches.Wait()
}
