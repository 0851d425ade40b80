package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"sqsgate/config"
	"sqsgate/internal/ydb"
	"sqsgate/internal/ydbsettings"
)

// dial opens the connection to the cluster of --ydb.
func dial(ctx context.Context, cfg config.Config, log *slog.Logger) (*ydb.Conn, error) {
	conn, err := ydb.Dial(ctx, ydbsettings.Options(cfg, log))
	if err != nil {
		return nil, &config.Error{Key: "ydb", Value: cfg.YDB, Err: err}
	}
	return conn, nil
}

// connectTimeout is how long failed attempts to connect are repeated.
const connectTimeout = 5 * time.Second

// connected waits for the connection. It always lets the first attempt end, because only that knows a cause.
func connected(ctx context.Context, conn *ydb.Conn) error {
	began := time.Now()
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for {
		err := conn.Ready()
		if err == nil {
			return nil
		}
		if !errors.Is(err, ydb.ErrConnecting) && time.Since(began) >= connectTimeout {
			return fmt.Errorf("cannot connect within %v: %w", connectTimeout, err)
		}
		select {
		case <-again.C:
		case err := <-conn.LoginRejected():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
