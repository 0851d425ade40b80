package partition

import (
	"errors"
	"fmt"
)

// The status with which a session ends does not tell whether the server objects to a message or to the
// session: YDB also returns BAD_REQUEST after a partition has dropped the session's ownership, and
// UNAUTHORIZED for an old token. A message is therefore rejected only if it fails again, alone and as the
// first request of a new session. See ADR 49.

// isolateAfter is the number of rejections after which a producer sends a message alone. The first
// resend keeps the batches, so that a lost session does not cost a round trip per message.
const isolateAfter = 2

// handleRejection handles a session that has ended with an error that is not retryable, and reports
// whether to reconnect without backoff.
func (pr *producer) handleRejection(err error) bool {
	err = denied(fmt.Errorf("writing to %s: %w", pr.w.topic.path, err))
	if isInit(err) {
		pr.fail(err)
		return true
	}
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.inFlight.len() == 0 {
		return false
	}
	if pr.sent == 1 && pr.inFlight.at(0).rejections > 0 {
		if classify(err) == failureBad {
			err = fmt.Errorf("%w: %w", ErrRejected, err)
		}
		pr.finishLocked(pr.inFlight.pop(), Result{Err: err})
		return true
	}
	for _, p := range pr.inFlight.items() {
		p.rejections = min(p.rejections+1, isolateAfter)
	}
	return true
}

// isolates reports whether the first message of the queue must wait, because it or the message in
// flight is sent alone. mu is held, and the queue is not empty.
func (pr *producer) isolates() bool {
	if pr.inFlight.len() == 0 {
		return false
	}
	return pr.queue.at(0).rejections == isolateAfter || pr.inFlight.at(0).rejections == isolateAfter
}

// singles is how many numbered messages are written one by one after a rejection, because rejections
// tend to cluster.
const singles = 64

// writeNumbered makes one attempt to write the messages. After a rejection it writes them one by one,
// in the order of their numbers, until it reaches the rejected one.
//
// write must close the sessions on which it fails. tried says that all its messages count as Tried.
func (d *destination) writeNumbered(messages []Numbered, tried bool, write func(messages []Numbered, tried bool) error) error {
	for len(messages) > 0 && d.single > 0 {
		err := write(messages[:1], tried)
		if requestRejected(err) {
			err = write(messages[:1], true) // as the first request of a new session
		}
		if requestRejected(err) {
			return &RefusedError{Number: messages[0].Number, Err: err}
		}
		if err != nil {
			return err
		}
		messages = messages[1:]
		d.single--
	}
	return write(messages, tried)
}

// requestError marks the failure of a write request, as opposed to the steps that precede it.
type requestError struct{ error }

func (e requestError) Unwrap() error { return e.error }

// requestRejected reports whether a request has failed with an error that is not retryable.
func requestRejected(err error) bool {
	return errors.As(err, new(requestError)) && !retryable(err)
}
