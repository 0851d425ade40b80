package partition

import (
	"errors"
	"fmt"
	"sort"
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

// numberRange has the lowest and the highest number of some messages.
type numberRange struct{ first, last int64 }

// nextRun returns how many messages at the front to write together, if those in r are suspected of being invalid.
// The first suspect goes alone, because a request has one codec and a huge message has its own request. The others are halved.
func (r numberRange) nextRun(messages []Numbered) int {
	below := func(number int64) int {
		return sort.Search(len(messages), func(i int) bool { return messages[i].Number >= number })
	}

	switch next := messages[0].Number; {
	case next < r.first:
		return below(r.first)
	case next == r.first:
		return 1
	case next <= r.last:
		return max(1, below(r.last+1)/2)
	}
	return len(messages)
}

// clusterGap is the greatest distance between the numbers of two rejected messages that form a cluster. Writing that many
// messages one by one costs about as much as one search by halving.
const clusterGap = 16

// cluster predicts rejections from the last one: messages with its codec are suspected up to a number.
type cluster struct {
	rejected int64
	upto     int64
	codec    int32
}

// add notes a rejection. One that is far from the previous one casts suspicion only on the next number.
func (c *cluster) add(m *Numbered) {
	c.upto = m.Number + 1
	if c.rejected > 0 && m.Number-c.rejected <= clusterGap {
		c.upto = m.Number + clusterGap
	}
	c.rejected = m.Number
	c.codec = m.Record.Codec
}

// nextRun returns how many messages at the front to write together, so that each suspect goes alone.
func (c *cluster) nextRun(messages []Numbered) int {
	for i := 0; i < len(messages) && messages[i].Number <= c.upto; i++ {
		if messages[i].Number > c.rejected && messages[i].Record.Codec == c.codec {
			return max(1, i)
		}
	}
	return len(messages)
}

// writeNumbered makes one attempt to write the messages. After a request was rejected, it writes them in
// runs, in the order of their numbers. Each run that fails narrows the suspects for the next attempt.
//
// write must close the sessions on which it fails. tried says that all its messages count as Tried.
func (d *destination) writeNumbered(messages []Numbered, tried bool, write func(messages []Numbered, tried bool) error) error {
	for len(messages) > 0 {
		run := messages[:min(d.suspects.nextRun(messages), d.cluster.nextRun(messages))]
		messages = messages[len(run):]
		isolated := len(run) == 1 && run[0].Number <= max(d.suspects.last, d.cluster.upto)

		err := write(run, tried)
		confirmed := tried && d.suspects.failedAgain(err)
		if isolated && requestRejected(err) && !confirmed {
			err = write(run, true) // as the first request of a new session
		}
		if isolated && requestRejected(err) {
			d.suspects = numberRange{}
			d.cluster.add(&run[0])
			return &RefusedError{Number: run[0].Number, Err: err}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// failedAgain reports whether err is the failure of a session's first request, which had the same numbers as r.
func (r numberRange) failedAgain(err error) bool {
	request, _ := errors.AsType[requestError](err)
	return request.firstInSession && request.numbers == r
}

// requestError marks the failure of a write request, as opposed to the steps that precede it.
type requestError struct {
	error
	numbers        numberRange // of the request's messages
	firstInSession bool
}

func (e requestError) Unwrap() error { return e.error }

// requestRejected reports whether a request has failed with an error that is not retryable.
func requestRejected(err error) bool {
	return errors.As(err, new(requestError)) && !retryable(err)
}

// numbersOf returns the numbers of the request that has failed with err.
func numbersOf(err error) numberRange {
	request, _ := errors.AsType[requestError](err)
	return request.numbers
}

// rejectedBefore reports whether err is a rejection, and other is not one or concerns later messages.
func rejectedBefore(err, other error) bool {
	return requestRejected(err) && (!requestRejected(other) || numbersOf(err).first < numbersOf(other).first)
}
