package main

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// maxReads is how many queues or topics are read at a time.
const maxReads = 16

// readEach calls read for up to maxReads items at a time, and returns the results in the order of the items. The first
// error cancels the other calls.
func readEach[Item, Result any](ctx context.Context, items []Item, read func(context.Context, Item) (Result, error)) ([]Result, error) {
	results := make([]Result, len(items))
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(maxReads)
	for i, item := range items {
		group.Go(func() (err error) {
			if err = running.Err(); err == nil {
				results[i], err = read(running, item)
			}
			return err
		})
	}
	err := group.Wait()
	return results, err
}
