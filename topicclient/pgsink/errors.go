package pgsink

import (
	"errors"
	"strings"

	"sqsgate/topicclient"
)

// handlerError is an error of the handler, or of the commit that follows it.
type handlerError struct {
	cause error
	text  string // without the bodies that PostgreSQL or pgx has quoted
	// rejects means that the batch is a single message, which is to be rejected. waits means that it is one that is
	// not.
	rejects, waits bool
}

func (e *handlerError) Error() string { return e.text }

func (e *handlerError) Unwrap() error { return e.cause }

func (e *handlerError) Is(target error) bool { return e.rejects && target == topicclient.ErrBadMessage }

// judge decides what becomes of a batch for which the handler or the commit has failed.
func (s *Sink) judge(cause error, batch []topicclient.Received) *handlerError {
	e := &handlerError{cause: cause, text: withoutBodies(cause.Error(), batch)}
	if len(batch) == 1 {
		e.rejects = errors.Is(cause, topicclient.ErrBadMessage) || (s.opts.Reject != nil && s.opts.Reject(cause))
		e.waits = !e.rejects
	}
	return e
}

// waits reports whether err makes a partition wait at a message for which the handler or the commit has failed.
func waits(err error) bool {
	failure, ok := errors.AsType[*handlerError](err)
	return ok && failure.waits
}

// withoutBodies makes the text of an error fit for the log. pgx prints a whole argument that it cannot encode, which
// can be all bodies of a batch. PostgreSQL quotes a value that it cannot parse.
func withoutBodies(text string, batch []topicclient.Received) string {
	if e, found := findEncodingError(text); found {
		reason, _, _ := strings.Cut(e.reason, cannotEncode) // It can go on to print an element of the value.
		text = e.prefix + cannotEncode + "a value" + e.target + reason
	}
	for i := range batch {
		if body := batch[i].Body; len(body) > 0 && len(body) < len(text) {
			text = strings.ReplaceAll(text, `"`+string(body)+`"`, "(the body)")
		}
	}
	return text
}

const cannotEncode = "unable to encode "

// encodingError has the parts of pgx's error for a value that it cannot encode. That error has no type, and COPY passes
// on only its text: PREFIX unable to encode VALUE into binary format for int4 (OID 23): REASON.
type encodingError struct{ prefix, target, reason string }

func findEncodingError(text string) (_ encodingError, found bool) {
	prefix, rest, found := strings.Cut(text, cannotEncode)
	binaryTarget := strings.LastIndex(rest, " into binary format for ")
	textTarget := strings.LastIndex(rest, " into text format for ")
	valueEnd := max(binaryTarget, textTarget)
	if !found || valueEnd < 0 {
		return encodingError{}, false
	}
	target, reason, found := strings.Cut(rest[valueEnd:], "): ")
	return encodingError{prefix: prefix, target: target + "): ", reason: reason}, found
}

// blamesType reports whether pgx can encode no value of the Go type for the column, which is a fault of the program.
func (e encodingError) blamesType() bool {
	return strings.HasPrefix(e.reason, "cannot find encode plan") || strings.HasPrefix(e.reason, cannotEncode)
}
