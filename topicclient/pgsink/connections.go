package pgsink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// readOnlyTransaction is the SQLSTATE of a write to a standby, or to a database that is set to be read-only.
const readOnlyTransaction = "25006"

var errReadOnly = errors.New("the connection is read-only, so it may lead to a standby")

// withConnection runs work with a connection of the pool, for at most Options.Timeout. If that connection may have
// caused a failure, it is closed, and the pool replaces it. The pool's other connections stay as they are.
func (s *Sink) withConnection(ctx context.Context, work func(context.Context, *pgx.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.opts.Timeout)
	defer cancel()
	pooled, err := s.opts.Pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer pooled.Release()

	err = work(ctx, pooled.Conn())
	if err != nil && suspectsConnection(err) {
		_ = pooled.Conn().Close(ctx) // The connection is closed even after an error.
	}
	return err
}

// suspectsConnection reports whether another connection might succeed. This one can lead to the former primary server,
// or have cached the former type of a column. That can cause many errors, so no connection outlasts the wait for a
// message.
func suspectsConnection(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	isReadOnly := errors.Is(err, errReadOnly) || (ok && refusal.Code == readOnlyTransaction)
	_, isEncoding := findEncodingError(err.Error())
	return isReadOnly || isEncoding || waits(err)
}

// transact runs a transaction.
func (s *Sink) transact(ctx context.Context, work func(context.Context, pgx.Tx) error) error {
	return s.withConnection(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		return pgx.BeginTxFunc(ctx, conn, s.txOptions(), func(tx pgx.Tx) error { return work(ctx, tx) })
	})
}

// txOptions lets PostgreSQL end the transaction of an instance that has stalled.
func (s *Sink) txOptions() pgx.TxOptions {
	timeout := min(s.opts.Timeout, 24*time.Hour).Milliseconds()
	return pgx.TxOptions{BeginQuery: fmt.Sprintf("BEGIN; SET LOCAL idle_in_transaction_session_timeout = %d", timeout)}
}
