package topicclient

import (
	"context"
	"errors"
	"fmt"

	topicapi "sqsgate/internal/ydb"
)

var (
	// ErrNotWritten means that a message is certainly not stored, and never will be. From [Writer.Write], it means that
	// of all the call's messages. The error also wraps the reason. After any other error, messages may be stored.
	ErrNotWritten = errors.New("no message was written")

	// ErrThrottled means that a partition was too busy to store a message before the deadline of its call.
	ErrThrottled = errors.New("the partition is overloaded")

	// ErrBufferFull is the error of [Writer.TryWriteAsync] if WriterOptions.BufferBytes has no room for the message or its
	// group.
	ErrBufferFull = errors.New("the buffer is full")

	// ErrGroupStopped means that an earlier asynchronous message of the group has failed. See [Writer.Resume].
	ErrGroupStopped = errors.New("the group is stopped until Resume is called, because an earlier message has failed")

	// ErrClosed means that [Writer.Close] or [Reader.Close] was called.
	ErrClosed = errors.New("the writer or the reader is closed")

	// ErrDriverClosed means that the driver of a Writer or a Reader was closed.
	ErrDriverClosed = topicapi.ErrDriverClosed
)

// withContextError makes err match the error of a context that has ended.
func withContextError(ctx context.Context, err error) error {
	if ctx.Err() == nil || errors.Is(err, ctx.Err()) {
		return err
	}
	return fmt.Errorf("%w: %w", ctx.Err(), err)
}
