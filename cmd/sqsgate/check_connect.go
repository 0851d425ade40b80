package main

import (
	"context"
	"log/slog"

	"sqsgate/config"
	"sqsgate/config/ydbsettings"
	"sqsgate/internal/ydb"
)

// dial opens the connection to the cluster of --ydb.
func dial(ctx context.Context, cfg config.Config, log *slog.Logger) (*ydb.Conn, error) {
	conn, err := ydb.Dial(ctx, ydbsettings.Options(cfg, log))
	if err != nil {
		return nil, &config.Error{Key: "ydb", Value: cfg.YDB, Err: err}
	}
	return conn, nil
}
