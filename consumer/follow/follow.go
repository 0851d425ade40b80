package follow

import (
	"context"
	"time"

	"sqsgate/codec"
)

// Follower processes the messages of one topic. It is called for several partitions at once.
type Follower interface {
	// Start returns an offset below which the follower needs no message of a partition from Log.Next.
	// Log.Reread still returns such messages, but does not remove their duplicates. Start must not block.
	Start(partition int64, saved Checkpoint) int64
	// Busy reports whether the follower has work even without requests. It must not block.
	Busy() bool
	// Follow processes a partition until ctx ends, which it does when this process stops serving it.
	// It also returns soon after Partition.Stopping is closed.
	Follow(ctx context.Context, p Partition)
}

// Checkpoint is the durable position of a follower in one partition.
type Checkpoint struct {
	// Head is where all cursors are that Cursors does not list; 0 = nothing was saved.
	Head int64
	// Cursors holds the offsets below Head, by an ID that is not 0.
	Cursors map[uint64]int64
	// Times holds, for some of Cursors, a time before which no message from the cursor on was processed, in Unix
	// milliseconds by the server's clock. A checkpoint may be restored with earlier times, or without them.
	Times map[uint64]int64
}

// Partition is one period of serving a partition.
type Partition struct {
	Log
	ID    int64
	Saved Checkpoint
	// Committed is the offset below which messages and their duplicates may be forgotten.
	Committed int64
	// Next is where the first batch of Log.Next begins.
	Next int64
	// Unfinished returns the ancestors of the partition that are not committed to their ends.
	Unfinished func() []int64
	// Stopping is closed when the partition is to be handed off. Log.Save still works until Follow returns.
	Stopping <-chan struct{}
}

// Log reads a partition and saves checkpoints. Its errors are temporary.
type Log interface {
	// Next waits for the batches that follow those of the previous call. It returns io.EOF after the
	// last message of a partition that was split. Reading pauses while it is not called.
	Next(ctx context.Context) ([]Batch, error)
	// Reread returns the first batches of a range that Next has passed. They cover at least one offset.
	Reread(ctx context.Context, r Range) ([]Batch, error)
	// End returns the offset after the last message, as the server reports it.
	End(ctx context.Context) (int64, error)
	// Retention returns how long the topic keeps a message that is not committed, as the server reports it.
	// It returns 0 if no time limits that.
	Retention(ctx context.Context) (time.Duration, error)
	// Save returns once a checkpoint is durable. The partition is then committed up to low.
	Save(ctx context.Context, c Checkpoint, low int64) error
}

// Range asks for the messages at the offsets [From, Upto).
type Range struct {
	From, Upto int64
	// Bytes is how much the caller wants. It gets the server's whole response, which can be larger.
	Bytes int64
	// Yield leaves half of the partition's read quota to Next.
	Yield bool
}

// Batch covers the offsets [From, To). Those that Messages lacks are duplicates, unless Removed is set.
type Batch struct {
	From, To int64
	Messages []Message
	// Removed means that the topic's retention has removed all messages of the batch.
	Removed bool
}

// Message is a message of the topic. Its record shares memory with the whole read response.
type Message struct {
	Offset int64
	Millis int64 // write time
	Record codec.Record
}
