package fanout

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/relay"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

const (
	// A write's timeout is writeTimeout plus the time to send its data at writeSpeed bytes per second. Time spent in the
	// gateway's own admission control, or waiting for producer IDs, does not count.
	writeTimeout, writeSpeed = 10 * time.Second, 64 << 10
	// Messages without a group are assigned to producers in blocks of consecutive offsets, so that they can be written in
	// few requests. For messages of up to smallPublication bytes, a block spans blockPublications offsets. Do not change
	// these numbers: a retry after an upgrade must choose the same producer.
	smallPublication, blockPublications = 4 << 10, 128
	// keptTargets bounds the queues whose sessions a writer keeps.
	keptTargets = 2
	// openPatience is the timeout for opening new producers' sessions ahead of a write, not counting the
	// wait for their producer IDs.
	openPatience = time.Second
)

// errNewLanes postpones a write that needs new producer IDs, so that the worker can free its memory while it waits for them.
var errNewLanes = errors.New("the write needs new lanes")

// laneWriter writes one subscription's messages from one partition of the SNS topic, through idempotent
// producers (partition.Lanes).
type laneWriter struct {
	pool      *partition.Pool
	source    *partition.Source
	producer  string
	origin    string // path of the SNS topic
	partition int64
	blocks    bool // see Entry.Blocks
	wrote     func(topic string, partition, offset int64)
	tried     int64 // see delivery.tried

	lanes map[string]*partition.Lanes // by topic
	last  *partition.Lanes            // used by the last successful write
	// postponed is the write that waits for new producer IDs. openNewLanes clears it.
	postponed postponedWrite
	// openFailed means that opening producer sessions in advance has failed. The next write then goes ahead, and reports the error.
	openFailed bool
}

// postponedWrite is a write that waits for new producer IDs. To save memory, its messages are stripped of their contents.
type postponedWrite struct {
	topic    string
	messages []partition.Numbered
}

func (w *laneWriter) open(topic string) *partition.Lanes {
	if w.lanes[topic] == nil {
		if len(w.lanes) == keptTargets || w.lanes == nil {
			w.close()
			w.lanes = make(map[string]*partition.Lanes, 1)
		}
		w.lanes[topic] = w.pool.Lanes(topic, w.producer)
		w.lanes[topic].WriteFor(w.source)
		w.lanes[topic].CopyFrom(w.origin, w.partition)
	}
	return w.lanes[topic]
}

func (w *laneWriter) close() {
	for _, l := range w.lanes {
		l.Disconnect()
	}
	w.lanes = nil
}

// takeLast returns the producers of the last successful write, or nil if there was none since the previous call.
func (w *laneWriter) takeLast() (last *partition.Lanes) {
	last, w.last = w.last, nil
	return last
}

// numbered gives a message its producer sequence number and routing key. Neither depends on the subscription's
// settings, so a retry is deduplicated even if the settings have changed.
func (w *laneWriter) numbered(s *step, group string) partition.Numbered {
	n := partition.Numbered{Number: s.offset + 1, Group: group, Record: s.record, Tried: s.offset < w.tried, Since: s.millis}
	if group == "" {
		first := s.offset - s.offset%w.blockLength(s.size)
		n.Key = strconv.FormatInt(w.partition, 10) + "/" + strconv.FormatInt(first, 10)
	}
	return n
}

// blockLength returns how many consecutive messages of the given size go to the same producer. Such a block has at most
// 512 KiB, so that a backlog is still spread over all of the queue's partitions and producers. YDB splits a busy
// partition only if at least two producers write to it.
func (w *laneWriter) blockLength(size int) int64 {
	if size > smallPublication && !w.blocks {
		return 1
	}
	length := int64(blockPublications)
	for limit := smallPublication; size > limit && length > 1; limit *= 2 {
		length /= 2
	}
	return length
}

func (w *laneWriter) write(ctx context.Context, to *Target, steps []*step) (int, error) {
	list := make([]partition.Numbered, len(steps))
	bytes := 0
	for i, s := range steps {
		header := codec.Peek(s.record)
		list[i] = w.numbered(s, header.Group(&s.record, to.FIFO))
		bytes += len(s.record.Data)
	}
	lanes := w.open(to.Topic)
	if !w.openFailed && !lanes.HasIDs(list) {
		for i := range list {
			list[i].Record = codec.Record{}
		}
		w.postponed = postponedWrite{to.Topic, list}
		return 0, errNewLanes
	}
	w.openFailed = false
	ctx, cancel := partition.WithTimeout(ctx, writeTimeout+time.Duration(bytes/writeSpeed)*time.Second)
	defer cancel()
	err := lanes.Write(ctx, list)
	// Only two rejections are final: an unacceptable record and a read-only topic. A permission error is retried,
	// because the permission may be granted later.
	if no, ok := errors.AsType[*partition.RejectedError](err); ok && (ydb.SettingsRejected(no.Err) || errors.Is(no.Err, partition.ErrRejected)) {
		return slices.IndexFunc(list, func(n partition.Numbered) bool { return n.Number == no.Number }), &relay.RejectedError{Reason: no.Err}
	}
	if err != nil {
		if errors.Is(err, partition.ErrTopicGone) {
			w.close() // the cached partition state does not apply to a recreated topic
		}
		return 0, err
	}
	w.last = lanes
	for id, offset := range lanes.Last() {
		w.wrote(to.Topic, id, offset)
	}
	return len(list), nil
}

// openNewLanes waits for the producer IDs of the postponed write.
func (w *laneWriter) openNewLanes(ctx context.Context) {
	ctx, cancel := partition.WithTimeout(ctx, openPatience)
	defer cancel()
	err := w.open(w.postponed.topic).Open(ctx, w.postponed.messages)
	w.openFailed = err != nil
	w.postponed = postponedWrite{}
}
