package testcheck

import (
	"slices"
	"strings"
	"sync"
)

// Log is a log in memory, which a test may read while other goroutines write it. The zero value is an empty log.
type Log struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write implements io.Writer.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.text.Write(p)
}

// String returns everything that has been written.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.text.String()
}

// Lines returns the lines that contain all of the texts, without their line breaks.
func (l *Log) Lines(texts ...string) []string {
	var found []string
	for line := range strings.Lines(l.String()) {
		isMissing := func(text string) bool { return !strings.Contains(line, text) }
		if !slices.ContainsFunc(texts, isMissing) {
			found = append(found, strings.TrimSuffix(line, "\n"))
		}
	}

	return found
}

// Count returns the number of lines that contain all of the texts.
func (l *Log) Count(texts ...string) int { return len(l.Lines(texts...)) }

// Has reports whether the log contains the text.
func (l *Log) Has(text string) bool { return strings.Contains(l.String(), text) }
