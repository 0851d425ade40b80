package topicclient

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/trace"
)

// parentWait is how long the first commit in a partition waits for the earlier commits.
const parentWait = time.Second

// commits tracks which commits of a Reader the server has yet to acknowledge. The SDK's own waiting mode takes a round
// trip for each message, and its other mode can lose the last commits when it is closed.
type commits struct {
	acknowledged chan struct{}  // wakes await
	begun        map[int64]bool // the partitions that have had a commit

	mu      sync.Mutex
	pending map[int64]*topicreader.Message // the last committed message, by partition
}

func newCommits() *commits {
	return &commits{acknowledged: make(chan struct{}, 1), begun: map[int64]bool{}, pending: map[int64]*topicreader.Message{}}
}

// option makes the SDK's reader report the acknowledgements.
func (c *commits) option() topicoptions.ReaderOption {
	return topicoptions.WithReaderTrace(trace.Topic{OnReaderCommittedNotify: c.noteAcknowledgement})
}

// expect records a message that is about to be committed. The first one of a partition waits for the earlier commits,
// because some versions of YDB end a session that commits in a child partition before its parent is committed.
func (c *commits) expect(ctx context.Context, m *topicreader.Message) {
	if !c.begun[m.PartitionID()] {
		c.begun[m.PartitionID()] = true
		_ = c.await(context.WithoutCancel(ctx), parentWait) // At worst, messages are read again.
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending[m.PartitionID()] = m
}

func (c *commits) noteAcknowledgement(info trace.TopicReaderCommittedNotifyInfo) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.pending[info.PartitionID]; m != nil && m.Offset < info.CommittedOffset {
		delete(c.pending, info.PartitionID)
	}
	select {
	case c.acknowledged <- struct{}{}:
	default:
	}
}

// anyPending returns a message whose commit can still be acknowledged, or nil.
func (c *commits) anyPending() *topicreader.Message {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.pending, func(_ int64, m *topicreader.Message) bool { return m.Context().Err() != nil })
	for _, m := range c.pending {
		return m
	}
	return nil
}

// await waits for the acknowledgements, except those of partitions that the reader has lost.
func (c *commits) await(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for m := c.anyPending(); m != nil; m = c.anyPending() {
		select {
		case <-c.acknowledged:
		case <-m.Context().Done():
		case <-ctx.Done():
			return fmt.Errorf("waiting for the last commits: %w", ctx.Err())
		}
	}
	return nil
}
