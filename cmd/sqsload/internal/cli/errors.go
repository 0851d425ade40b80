package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
)

// UsageError is an invalid command line that a command detects after parsing.
type UsageError struct{ error }

// Usage marks err as a UsageError.
func Usage(err error) error { return UsageError{err} }

// ErrBroken means that the report contains violations of the delivery guarantees.
var ErrBroken = errors.New("delivery guarantees were violated; see the check above")

// Verdict returns why a completed run failed, or nil. Individual request errors do not fail a run.
func Verdict(r *report.Run) error {
	if r.Broken() > 0 {
		return ErrBroken
	}
	codes := slices.Sorted(maps.Keys(r.Errors))
	for _, code := range codes {
		if strings.HasSuffix(code, sqs.WrongMD5) {
			return fmt.Errorf("the server returned MD5 digests that do not match the bodies: %s, %d times", code, r.Errors[code])
		}
	}
	if r.Calls["send"].Messages == 0 && slices.ContainsFunc(codes, func(code string) bool { return strings.HasPrefix(code, "send: ") }) {
		return fmt.Errorf("no message was sent: %s", strings.Join(codes, ", "))
	}
	return nil
}
