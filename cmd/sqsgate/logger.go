package main

import (
	"io"
	"log/slog"

	"sqsgate/config"
)

// logLevel converts the level, which the parser has validated.
func logLevel(settings config.Process) slog.Level {
	switch settings.LogLevel {
	case "debug":
		return slog.LevelDebug
	case "warn":
		return slog.LevelWarn
	case "error":
		return slog.LevelError
	}
	return slog.LevelInfo
}

// newLogger creates a logger in the configured format.
func newLogger(settings config.Process, level slog.Leveler, w io.Writer) *slog.Logger {
	o := slog.HandlerOptions{Level: level}
	if settings.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(w, &o))
	}
	return slog.New(slog.NewTextHandler(w, &o))
}
