package main

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"sqsgate/config"
	"sqsgate/internal/ydb"
)

// dial opens the connection to the cluster of --ydb.
func dial(ctx context.Context, cfg config.Config, log *slog.Logger) (*ydb.Conn, error) {
	conn, err := ydb.Dial(ctx, clusterOptions(cfg, log))
	if err != nil {
		return nil, &config.Error{Key: "ydb", Value: cfg.YDB, Err: err}
	}
	return conn, nil
}

func clusterOptions(cfg config.Config, log *slog.Logger) ydb.Options {
	return ydb.Options{
		DSN:       cfg.YDB,
		User:      cfg.YDBUser,
		Password:  string(cfg.YDBPassword),
		Token:     string(cfg.YDBToken),
		TokenFile: cfg.YDBTokenFile,
		CAFile:    cfg.YDBCAFile,
		Logger:    log,

		PasswordFile:          cfg.YDBPasswordFile,
		ServiceAccountKey:     string(cfg.YDBSAKey),
		ServiceAccountKeyFile: cfg.YDBSAKeyFile,
		IAMEndpoint:           cfg.YDBIAMEndpoint,
		Metadata:              cfg.YDBMetadataCredentials,
		MetadataURL:           cfg.YDBMetadataURL,
		OAuth2KeyFile:         cfg.YDBOAuth2KeyFile,
		CertFile:              cfg.YDBClientCertFile,
		KeyFile:               cfg.YDBClientKeyFile,
		Balancer:              ydb.Balancer(cfg.YDBBalancer),
	}
}

// connectTimeout bounds the wait for the first connection.
const connectTimeout = 5 * time.Second

// connected waits for the connection.
func connected(ctx context.Context, conn *ydb.Conn) error {
	timeout := time.NewTimer(connectTimeout)
	defer timeout.Stop()
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for {
		err := conn.Ready()
		if err == nil {
			return nil
		}
		select {
		case <-again.C:
		case err := <-conn.LoginRejected():
			return err
		case <-timeout.C:
			return fmt.Errorf("cannot connect within %v: %w", connectTimeout, err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
