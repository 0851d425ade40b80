package pgsink

import (
	"context"
	_ "embed" // for Schema
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"sqsgate/internal/retry"
)

// Schema creates the tables of all sinks. A Sink applies it if one is missing from its search path. If its user may not
// do that, apply the file schema.sql by hand, and grant SELECT, INSERT, UPDATE and DELETE.
//
//go:embed schema.sql
var Schema string

// awaitTables returns nil once the tables exist or ctx has ended.
func (s *Sink) awaitTables(ctx context.Context) error {
	loop := retry.Loop{Log: s.log, Message: "cannot reach PostgreSQL"}
	for {
		err := s.transact(ctx, createTables)
		rejection, ok := errors.AsType[*pgconn.PgError](err)
		if ok && (strings.HasPrefix(rejection.Code, "42") || rejection.Code == "3F000") { // no permission, or no schema
			const advice = "let another user apply topicclient/pgsink/schema.sql"
			return fmt.Errorf("pgsink: creating the tables: %w; %s", err, advice)
		}
		if err == nil || !loop.Failed(ctx, err, nil) {
			return nil
		}
	}
}

// createTables looks for the tables first, because IF NOT EXISTS needs the permission to create them, and can fail in a
// race.
func createTables(ctx context.Context, tx pgx.Tx) error {
	var missing bool
	err := tx.QueryRow(ctx, `SELECT bool_or(to_regclass('sqsgate_' || name) IS NULL)
		FROM unnest(ARRAY['positions', 'deduplication', 'rejects']) AS name`).Scan(&missing)
	if missing {
		_, err = tx.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtext('sqsgate/topicclient/pgsink'));"+Schema)
	}
	return err
}
