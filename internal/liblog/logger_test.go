package liblog_test

import (
	"log/slog"
	"strings"
	"testing"

	"sqsgate/internal/liblog"
)

// setDefault replaces the default logger for one test, and returns what it writes.
func setDefault(t *testing.T, level slog.Level) *strings.Builder {
	previous := slog.Default()
	t.Cleanup(func() { slog.SetDefault(previous) })
	withoutTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	out := new(strings.Builder)
	slog.SetDefault(slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: level, ReplaceAttr: withoutTime})))
	return out
}

func TestWarningsGoToThePresentDefault(t *testing.T) {
	earlier := setDefault(t, slog.LevelDebug)
	logger := liblog.OrDefault(nil).With(slog.String("topic", "orders")).WithGroup("batch")
	out := setDefault(t, slog.LevelDebug)

	for _, level := range []slog.Level{slog.LevelDebug, slog.LevelInfo, slog.LevelWarn, slog.LevelError} {
		logger.LogAttrs(t.Context(), level, "failed", slog.Int("messages", 2))
	}
	want := "level=WARN msg=failed topic=orders batch.messages=2\n" +
		"level=ERROR msg=failed topic=orders batch.messages=2\n"
	if out.String() != want || earlier.Len() > 0 {
		t.Errorf("the default logger got\n%swant\n%sand its predecessor got %q", out, want, earlier)
	}
}

func TestLevelOfTheDefaultApplies(t *testing.T) {
	out := setDefault(t, slog.LevelError)
	liblog.OrDefault(nil).LogAttrs(t.Context(), slog.LevelWarn, "failed")
	if out.Len() > 0 {
		t.Errorf("a logger for errors got %q", out)
	}
}

func TestGivenLoggerIsKept(t *testing.T) {
	given := slog.New(slog.DiscardHandler)
	if liblog.OrDefault(given) != given {
		t.Error("the given logger was replaced")
	}
}
