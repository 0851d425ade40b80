package partition

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/ydb"
)

var (
	// ErrThrottled says that the partition cannot take the message in time: its FIFO rate or
	// its write quota is used up, or the server is overloaded. The message is never written.
	ErrThrottled = errors.New("partition rate exceeded")
	// ErrOverloaded says that the partition's queue is full. The message was not
	// written. Except in an outage, the error is also an ErrThrottled.
	ErrOverloaded = errors.New("partition queue is full")
	// ErrUnavailable says that the caller's time ran out, or the pool was
	// stopped, before an answer came. The message may or may not be written.
	ErrUnavailable = errors.New("no answer from the partition in time")
	// ErrDenied says that the user of the connection lacks a right on the topic, which
	// may be given back. The message may or may not be written.
	ErrDenied = errors.New("a right on the topic is missing")
	// ErrTopicGone says that the topic does not exist.
	ErrTopicGone = errors.New("topic does not exist")
	// ErrRefused says that the topic does not take the message, for what it is: its codec
	// or its size. The cause is the server's own.
	ErrRefused = errors.New("topic does not take the message")
	// ErrReadOnly says that the topic accepts no writes at all, as a changefeed does. It is
	// also an ErrRefused.
	ErrReadOnly = fmt.Errorf("%w: it is read-only, such as a changefeed", ErrRefused)
)

var (
	// errEvicted marks a topic state that the sweeper dropped; callers fetch a
	// new one.
	errEvicted = errors.New("topic state evicted")
	// errProtocol is an answer that does not fit what was sent.
	errProtocol = errors.New("answer out of order")
)

// failure is what a broken call or stream means for its messages.
type failure int

const (
	failureRetry      failure = iota // try again after a pause
	failureOverloaded                // perhaps the partition is inactive
	failureGone                      // the topic or the partition is missing
	failureBad                       // a message or the session was refused
	failureFatal                     // trying again cannot help
)

// denied marks an error that says that a right is missing.
func denied(err error) error {
	if ydb.Denied(err) {
		return fmt.Errorf("%w: %w", ErrDenied, err)
	}
	return err
}

// repeatable reports whether a read that failed with err may work later.
func repeatable(err error) bool {
	kind := classify(err)
	return kind != failureBad && kind != failureFatal
}

func classify(err error) failure {
	var answer *ydb.Error
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, errProtocol), errors.Is(err, ydb.ErrNoInit), errors.Is(err, ErrMap), errors.Is(err, ydb.ErrReadStopped),
		errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return failureRetry
	case ydb.Is(err, Ydb.StatusIds_OVERLOADED):
		return failureOverloaded
	case ydb.Missing(err):
		return failureGone
	case errors.As(err, &answer) && answer.Code == Ydb.StatusIds_BAD_REQUEST:
		// Children of a split ask their parents for deduplication ids, which can fail.
		if takenOver(err) || strings.Contains(answer.Issues, "Unable to check duplication info") {
			return failureRetry
		}
		return failureBad
	case ydb.Retryable(err):
		return failureRetry
	}
	return failureFatal
}

// takenOver reports whether a second session began to write under the producer id: another
// process of the same name, or the ghost of a session of our own. It is reported as a bad request.
func takenOver(err error) bool {
	return says(err, Ydb.StatusIds_BAD_REQUEST, "killed by another session")
}

// overloaded reports whether the server rejects writes for their rate. An inactive partition has
// the same status, and the map may not show it yet. So has a full disk or database, which is an
// outage: sending less does not end it.
func overloaded(err error) bool {
	const code = Ydb.StatusIds_OVERLOADED
	return ydb.Is(err, code) && !says(err, code, "inactive") && !says(err, code, "is full") && !says(err, code, "size exceeded")
}

// says reports whether err is a response with the status whose issues contain the text.
func says(err error, code Ydb.StatusIds_StatusCode, text string) bool {
	var answer *ydb.Error
	return errors.As(err, &answer) && answer.Code == code && strings.Contains(answer.Issues, text)
}
