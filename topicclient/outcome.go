package topicclient

import "fmt"

// fate says whether a message is stored.
type fate int

const (
	notWritten fate = iota
	maybeWritten
	written
)

// outcome is the result of writing a message.
type outcome struct {
	fate  fate
	cause error // nil if the fate is written
}

// errorOf returns an outcome as the application gets it.
func (w *Writer) errorOf(o outcome) error {
	if o.fate == written {
		return nil
	}
	if o.fate == notWritten {
		return fmt.Errorf("topicclient: writing to %s: %w: %w", w.topic, ErrNotWritten, o.cause)
	}
	return fmt.Errorf("topicclient: writing to %s: %w", w.topic, o.cause)
}
