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

// firstUseKey is the key in a connection's custom data for the time at which a sink first had the connection.
const firstUseKey = "sqsgate/topicclient/pgsink.firstUse"

var (
	errReadOnly   = errors.New("the connection is read-only, so it may lead to a standby")
	errFormerType = errors.New("the connection may have cached the former type of a column")
)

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
	if data := pooled.Conn().PgConn().CustomData(); data[firstUseKey] == nil {
		data[firstUseKey] = time.Now()
	}

	err = work(ctx, pooled.Conn())
	if err != nil && suspectsConnection(err) {
		_ = pooled.Conn().Close(ctx) // The connection is closed even after an error.
	}
	return err
}

// withCurrentTypes is like withConnection, but if pgx cannot encode a value, it repeats work until that happens on a
// new connection. pgx encodes for the types that a connection has cached, and the column may have been widened since.
// Each repetition closes a connection that is older than the call, so the pool's size limits their number.
func (s *Sink) withCurrentTypes(ctx context.Context, work func(context.Context, *pgx.Conn) error) error {
	began := time.Now()
	attempt := func(ctx context.Context, conn *pgx.Conn) error {
		err := work(ctx, conn)
		if err == nil {
			return nil
		}
		_, isEncoding := findEncodingError(err.Error())
		firstUse, _ := conn.PgConn().CustomData()[firstUseKey].(time.Time)
		if isEncoding && firstUse.Before(began) {
			return errFormerType
		}
		return err
	}
	for {
		if err := s.withConnection(ctx, attempt); !errors.Is(err, errFormerType) {
			return err
		}
	}
}

// suspectsConnection reports whether another connection might succeed. This one can lead to the former primary server,
// or have cached the former type of a column. That can cause many errors, so no connection outlasts the wait for a
// message.
func suspectsConnection(err error) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	isReadOnly := errors.Is(err, errReadOnly) || (ok && refusal.Code == readOnlyTransaction)
	return isReadOnly || errors.Is(err, errFormerType) || waits(err)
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
