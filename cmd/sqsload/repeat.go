package main

import (
	"fmt"
	"slices"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/internal/course"
	"sqsgate/cmd/sqsload/report"
)

// repeatedNote is the note of a run that replaces a first attempt.
const repeatedNote = "This load was repeated, because a pause may have caused its first miss."

// paused reports whether a pause may be the only cause of a run's miss.
func (b bounds) paused(r *report.Run) bool {
	missed := b.missed(r)
	if len(missed) == 0 || r.Cut != "" || cli.Verdict(r) != nil {
		return false
	}
	if course.PausedBeforeErrors(r.Series, r.Seconds) {
		return true
	}

	call := "send"
	if _, cycles := r.Calls["life"]; cycles {
		call = "life"
	}
	onlyLatency := slices.Equal(missed, []string{"p99"})
	return onlyLatency && course.Spiked(course.Measured(r.Series, r.Seconds), call, cli.Milliseconds(b.p99))
}

// measure runs a load and judges it. If a pause may have caused a miss, it runs the load once more, and returns that run.
func (b bounds) measure(s *cli.Streams, load func() (*report.Run, error)) (*report.Run, error) {
	r, err := load()
	if err == nil && b.paused(r) {
		_, _ = fmt.Fprintln(s.Live, "A pause may have caused a miss, so the load is repeated.") // The report notes it too.
		r, err = load()
		if r != nil {
			r.Notes = append(r.Notes, repeatedNote)
		}
	}

	if r != nil {
		b.judge(r)
	}
	return r, err
}

// shortfall says why a run did not sustain its load, or returns "".
func (b bounds) shortfall(r *report.Run) string {
	bound := b.cause(r)
	switch {
	case r.Cut != "":
		return "ABORTED: " + r.Cut
	case cli.Verdict(r) != nil:
		return "FAILED"
	case b.paused(r):
		return "uncertain: " + bound
	case bound != "":
		return "missed: " + bound
	}
	return ""
}
