package testcheck

import (
	"io"
	"slices"
	"testing"
)

func TestLogFindsLinesWithAllTexts(t *testing.T) {
	var log Log
	_, err := io.WriteString(&log, "a b\na\nb\nb c a\n")
	Must(t, err)

	if got, want := log.Lines("a", "b"), []string{"a b", "b c a"}; !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}
