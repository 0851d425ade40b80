package topics

import "golang.org/x/sync/errgroup"

// concurrently calls do with the index of each item and the item, at most limit times at once, and waits for all calls.
func concurrently[T any](items []T, limit int, do func(i int, item T)) {
	var g errgroup.Group
	g.SetLimit(limit)
	for i, item := range items {
		g.Go(func() error {
			do(i, item)
			return nil
		})
	}
	_ = g.Wait() // There are no errors.
}
