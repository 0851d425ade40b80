package testcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/alecthomas/kong"

	"sqsgate/config"
	"sqsgate/config/ydbsettings"
	"sqsgate/internal/ydb"
)

// connectWait is how long Dial repeats failed attempts.
const connectWait = 20 * time.Second

// Dial returns a connection that is ready. The caller closes it.
func Dial(ctx context.Context, dsn string) (*ydb.Conn, error) {
	cfg, err := settings(dsn)
	if err != nil {
		return nil, fmt.Errorf("reading the gateway's settings: %w", err)
	}
	conn, err := ydb.Dial(ctx, ydbsettings.Options(cfg, nil))
	if err != nil {
		return nil, err
	}
	if err := conn.AwaitReady(ctx, connectWait); err != nil {
		return nil, errors.Join(err, conn.Close(context.WithoutCancel(ctx)))
	}
	return conn, nil
}

// settings returns the settings that `sqsgate serve --ydb dsn` would have in this environment.
func settings(dsn string) (config.Config, error) {
	var cfg config.Config
	resolver := config.NewResolver(os.Environ())
	parser, err := kong.New(&cfg, append(config.Forms(), kong.WithBeforeResolve(resolver.Load), kong.Resolvers(resolver))...)
	if err != nil {
		return cfg, err
	}
	if _, err := parser.Parse([]string{"--ydb", dsn}); err != nil {
		return cfg, err
	}
	return cfg.Resolved()
}
