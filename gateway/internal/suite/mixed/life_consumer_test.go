package mixed_test

import (
	"context"
	"fmt"
	"io"
	"math"
	"sync/atomic"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topiclistener"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
)

type (
	clientKind string
	commitKind string
	startKind  string
)

const (
	defaultReader clientKind = "reader"
	legacyReader  clientKind = "legacy-reader" // without support for autopartitioning
	listener      clientKind = "listener"      // never has that support

	syncCommits  commitKind = "sync"
	asyncCommits commitKind = "async"
	ownOffsets   commitKind = "own-offsets" // never commits

	fromOldest       startKind = "oldest"
	consumerReadFrom startKind = "consumer-read-from"
	sessionReadFrom  startKind = "session-read-from"
	sessionMaxLag    startKind = "max-lag"
)

const (
	maxLag        = patience + time.Minute
	handlingTime  = time.Millisecond // of one batch
	allPartitions = math.MaxInt64    // for consumer.pausedBelow
)

// sdkConsumer is a consumer of the topic, with up to two members that read through YDB's SDK.
type sdkConsumer struct {
	topiclistener.BaseHandler
	life   *life
	name   string
	client clientKind
	commit commitKind
	start  startKind
	added  time.Time

	// These may change only while no member runs.
	bufferBytes   int
	batchSize     int
	ledger        *ledger
	storesOffsets bool // It resumes at its own offsets, whether or not it also commits.

	members     [2]func()    // Each stops a member, and is nil unless that member runs.
	pausedBelow atomic.Int64 // A member that gets a batch of a lower partition ID waits before processing it.
}

// addConsumer adds a consumer to the topic. None of its members runs yet.
func (l *life) addConsumer(client clientKind, commit commitKind, start startKind) *sdkConsumer {
	c := &sdkConsumer{
		life: l, name: fmt.Sprintf("%d-%s-%s-%s", len(l.consumers), client, commit, start),
		client: client, commit: commit, start: start, added: time.Now(),
		bufferBytes: 1 << 20, batchSize: 100, ledger: newLedger(true), storesOffsets: commit == ownOffsets,
	}
	l.consumers = append(l.consumers, c)

	settings := topictypes.Consumer{Name: c.name}
	if start == consumerReadFrom {
		settings.ReadFrom = c.added
	}
	l.alter(topicoptions.AlterWithAddConsumers(settings))
	return c
}

// join starts a member unless it runs. The SDK must recover from every step of a history without an error.
func (c *sdkConsumer) join(member int) {
	if c.members[member] != nil {
		return
	}
	run := c.read
	if c.client == listener {
		run = c.listen
	}

	c.life.events.Notef("%s: member %d joins", c.name, member)
	c.members[member] = spawn(c.life.t.Context(), func(ctx context.Context) {
		err := run(ctx)
		if ctx.Err() == nil {
			c.life.t.Errorf("%s: member %d failed: %v", c.name, member, err)
		}
	})
}

// leave stops a member if it runs.
func (c *sdkConsumer) leave(member int) {
	if stop := c.members[member]; stop != nil {
		c.life.events.Notef("%s: member %d leaves", c.name, member)
		stop()
		c.members[member] = nil
	}
}

// stop stops all members, and returns a function that starts the same ones again.
func (c *sdkConsumer) stop() (resume func()) {
	var running []int
	for member := range c.members {
		if c.members[member] != nil {
			running = append(running, member)
		}
		c.leave(member)
	}

	return func() {
		for _, member := range running {
			c.join(member)
		}
	}
}

func (c *sdkConsumer) restart() {
	resume := c.stop()
	resume()
}

func (c *sdkConsumer) selectors() topicoptions.ReadSelectors {
	selectors := topicoptions.ReadTopic(c.life.queue)
	switch c.start {
	case sessionReadFrom:
		selectors[0].ReadFrom = c.added
	case sessionMaxLag:
		selectors[0].MaxTimeLag = maxLag
	case fromOldest, consumerReadFrom:
	}
	return selectors
}

func (c *sdkConsumer) read(ctx context.Context) error {
	modes := map[commitKind]topicoptions.CommitMode{
		syncCommits:  topicoptions.CommitModeSync,
		asyncCommits: topicoptions.CommitModeAsync,
		ownOffsets:   topicoptions.CommitModeNone,
	}
	reader, err := c.life.db.Topic().StartReader(c.name, c.selectors(),
		topicoptions.WithReaderCommitMode(modes[c.commit]),
		topicoptions.WithReaderCommitTimeLagTrigger(0),
		topicoptions.WithReaderBufferSizeBytes(c.bufferBytes),
		topicoptions.WithReaderBatchMaxCount(c.batchSize),
		topicoptions.WithReaderSupportSplitMergePartitions(c.client == defaultReader),
		topicoptions.WithReaderGetPartitionStartOffset(c.startOffset),
	)
	if err != nil {
		return err
	}
	defer closeClient(reader)

	for {
		batch, err := reader.ReadMessagesBatch(ctx)
		if err != nil {
			return err
		}
		c.handle(ctx, batch, func() error { return reader.Commit(ctx, batch) })
	}
}

func (c *sdkConsumer) startOffset(_ context.Context, req topicoptions.GetPartitionStartOffsetRequest) (topicoptions.GetPartitionStartOffsetResponse, error) {
	var res topicoptions.GetPartitionStartOffsetResponse
	if offset, ok := c.ledger.storedOffset(req.PartitionID); ok {
		res.StartFrom(offset)
	}
	return res, nil
}

func (c *sdkConsumer) listen(ctx context.Context) error {
	running, err := c.life.db.Topic().StartListener(c.name, c, c.selectors(), topicoptions.WithListenerBufferSizeBytes(c.bufferBytes))
	if err != nil {
		return err
	}
	defer closeClient(running)
	return running.WaitStop(ctx)
}

func (c *sdkConsumer) OnStartPartitionSessionRequest(_ context.Context, event *topiclistener.EventStartPartitionSession) error {
	var confirm topiclistener.StartPartitionSessionConfirm
	if offset, ok := c.ledger.storedOffset(event.PartitionSession.PartitionID); ok {
		confirm = confirm.WithReadOffet(offset)
	}
	event.ConfirmWithParams(confirm)
	return nil
}

func (c *sdkConsumer) OnReadMessages(ctx context.Context, event *topiclistener.ReadMessages) error {
	c.handle(ctx, event.Batch, func() error {
		if c.commit == syncCommits {
			return event.ConfirmWithAck(ctx)
		}
		event.Confirm()
		return nil
	})
	return nil
}

// handle records and commits a batch, unless the member has lost its partition.
func (c *sdkConsumer) handle(ctx context.Context, batch *topicreader.Batch, commit func() error) {
	testcheck.Sleep(handlingTime)
	for batch.PartitionID() < c.pausedBelow.Load() && ctx.Err() == nil {
		testcheck.Sleep(500 * time.Millisecond)
	}
	if ctx.Err() != nil || batch.Context().Err() != nil {
		return
	}

	var bodies []string
	for _, m := range batch.Messages {
		body, err := io.ReadAll(m)
		if err == nil {
			err = c.ledger.noteDelivery(string(body), fmt.Sprintf("%d/%d", m.PartitionID(), m.Offset))
		}
		if err != nil {
			c.life.t.Errorf("%s: %v", c.name, err)
		}
		bodies = append(bodies, string(body))
	}
	end := batch.Messages[len(bodies)-1].Offset + 1
	c.life.events.Notef("%s: got [%d, %d) of partition %d", c.name, batch.Messages[0].Offset, end, batch.PartitionID())

	if c.storesOffsets {
		c.ledger.storeOffset(batch.PartitionID(), end)
	}
	if c.commit == ownOffsets {
		return
	}
	if err := commit(); err != nil {
		c.life.events.Notef("%s: the commit failed: %v", c.name, err)
	} else if c.commit == syncCommits {
		c.ledger.noteCommit(bodies...)
	}
}
