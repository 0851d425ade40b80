package liblog

import (
	"errors"
	"log/slog"
)

// WithAttr returns err with an attribute for the line that logs it. The attribute is no part of the error's text, which can
// quote data that others have written.
func WithAttr(err error, attr slog.Attr) error { return attributedError{err, attr} }

// ErrorAttrs returns the attribute "error", and any that [WithAttr] has added to err.
func ErrorAttrs(err error) []slog.Attr {
	attrs := []slog.Attr{slog.Any("error", err)}
	if attributed, ok := errors.AsType[attributedError](err); ok {
		attrs = append(attrs, attributed.attr)
	}
	return attrs
}

type attributedError struct {
	error
	attr slog.Attr
}

func (e attributedError) Unwrap() error { return e.error }
