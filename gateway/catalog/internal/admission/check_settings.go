package admission

import (
	"cmp"
	"context"
	"errors"
	"sync"
)

// errReadOnly ends a check of the settings at the point where a gateway would record them.
var errReadOnly = errors.New("the catalog is read-only")

// Inspect returns the *SettingsError with which Run would fail. It takes the place of Run and of the log's Run, and
// needs a read-only log. If the settings match, it calls visit while the log is still being followed.
func (g *Gate) Inspect(ctx context.Context, visit func()) error {
	ctx, cancel := context.WithCancel(ctx)
	var tail sync.WaitGroup
	// The deferred calls run in reverse order, so the catalog log reader is cancelled before it is awaited.
	defer tail.Wait()
	defer cancel()

	log, err := g.describeWithin(ctx, g.log.Topic())
	if err != nil {
		return err
	}
	if log != nil {
		tail.Go(func() { g.log.Follow(ctx) })
		select {
		case <-g.log.ReadOnce():
		case <-ctx.Done():
			return cmp.Or(g.log.Ready(), ctx.Err())
		}
	}

	err = g.settle(ctx)
	if err == nil && log != nil {
		_, err = g.checkOlderNeighbors(ctx)
	}
	if err != nil && !errors.Is(err, errReadOnly) {
		return err
	}

	visit()
	return nil
}
