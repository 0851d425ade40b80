package main

import (
	"context"
	"errors"
)

func (l ledger) loadPosition(ctx context.Context, partition int64) (next int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err = l.db.QueryRow(ctx, "SELECT coalesce(max(next), 0) FROM positions WHERE partition = $1", partition).Scan(&next)
	return next, err
}

func (l ledger) storePosition(ctx context.Context, partition, next int64) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := l.db.Exec(ctx, `INSERT INTO positions VALUES ($1, $2)
		ON CONFLICT (partition) DO UPDATE SET next = greatest(positions.next, $2)`, partition, next)
	return err
}

// advance moves a partition's position to next. It fails if the position is already beyond from, because another
// instance has stored those events while this one was stalled.
func advance(ctx context.Context, db executor, partition, from, next int64) error {
	result, err := db.Exec(ctx, `INSERT INTO positions VALUES ($1, $3)
		ON CONFLICT (partition) DO UPDATE SET next = $3 WHERE positions.next <= $2`, partition, from, next)
	if err == nil && result.RowsAffected() == 0 {
		return errors.New("another instance has stored these events")
	}
	return err
}
