package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// timeout ends a call if the database does not respond.
const timeout = time.Minute

// executor is a pool of connections or a transaction.
type executor interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// insert stores all events in their order, or none. PostgreSQL parses them, so it also rejects invalid JSON.
func insert(ctx context.Context, db executor, table string, events []string) error {
	_, err := db.Exec(ctx, `INSERT INTO `+pgx.Identifier{table}.Sanitize()+` (customer, number, product, cents)
		SELECT e.* FROM unnest($1::text[]) WITH ORDINALITY AS batch(body, place),
			jsonb_to_record(body::jsonb) AS e(customer text, number bigint, product text, cents bigint)
		ORDER BY place ON CONFLICT DO NOTHING`, events)
	return err
}
