package main

import (
	"cmp"
	"io"
	"log/slog"
	"path/filepath"
	"strings"

	"sqsgate/config"
)

func logLevel(settings config.Process) (level slog.Level) {
	_ = level.UnmarshalText([]byte(settings.LogLevel)) // The parser has validated it.
	return level
}

// newLogger creates a logger in the configured format.
func newLogger(settings config.Process, level slog.Leveler, w io.Writer) *slog.Logger {
	o := slog.HandlerOptions{Level: level}
	if settings.LogFormat == "json" {
		o.ReplaceAttr = durationAsText
		return slog.New(slog.NewJSONHandler(w, &o))
	}
	return slog.New(slog.NewTextHandler(w, &o))
}

// durationAsText writes a duration with its unit, as the text format does, instead of in nanoseconds.
func durationAsText(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() == slog.KindDuration {
		a.Value = slog.StringValue(a.Value.Duration().String())
	}
	return a
}

// logStart logs the version, the storage and the authentication of a server.
func logStart(log *slog.Logger, cfg config.Config) {
	storage := slog.String("ydb", cfg.YDB)
	if cfg.InMemory {
		storage = slog.Bool("in_memory", true)
	} else if cfg.Embedded() {
		dir, _ := filepath.Abs(cfg.DataDir) // empty if the working directory is gone
		storage = slog.String("data_dir", cmp.Or(dir, cfg.DataDir))
	}
	attrs := []any{slog.String("version", strings.TrimPrefix(versionLine(), "sqsgate ")), storage}
	if cfg.Auth.Mode != "" { // only a gateway has one
		attrs = append(attrs, slog.String("auth_mode", cfg.Auth.Mode), slog.Bool("admin_token", cfg.AdminToken != ""))
	}
	log.Info("starting", attrs...)
}
