package liblog

import (
	"context"
	"log/slog"
	"slices"
)

// OrDefault returns logger, unless it is nil. Then it returns a logger that drops the levels below [slog.LevelWarn], and
// passes the others to [slog.Default]. It looks that logger up for each record, so the program may set it later.
func OrDefault(logger *slog.Logger) *slog.Logger {
	if logger != nil {
		return logger
	}
	return slog.New(warnings{target: func() slog.Handler { return slog.Default().Handler() }})
}

// warnings is the handler of the default logger.
type warnings struct {
	// target returns the present default handler, with the attributes and groups that were added to this one.
	target func() slog.Handler
}

func (w warnings) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && slog.Default().Enabled(ctx, level)
}

func (w warnings) Handle(ctx context.Context, record slog.Record) error {
	return w.target().Handle(ctx, record)
}

func (w warnings) WithAttrs(attrs []slog.Attr) slog.Handler {
	// A handler owns the slice that it is given, so each gets a copy.
	return warnings{target: func() slog.Handler { return w.target().WithAttrs(slices.Clone(attrs)) }}
}

func (w warnings) WithGroup(name string) slog.Handler {
	return warnings{target: func() slog.Handler { return w.target().WithGroup(name) }}
}
