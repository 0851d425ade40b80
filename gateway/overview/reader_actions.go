package overview

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/ydb"
)

// readerAction is one request to peek at, move or drop a reader.
type readerAction struct {
	admin.ReaderRequest
	readers *catalog.Readers
	log     broker.TopicLog
	d       *ydb.Description // has the reader's offsets
	now     time.Time        // on the server's clock, just before d
	result  admin.ReaderResult
}

// ActOnReader implements admin.ReaderEditor.
func (o *Overview) ActOnReader(ctx context.Context, name string, r admin.ReaderRequest) (*admin.ReaderResult, error) {
	readers, err := o.findReaders(ctx, name, r.Reader)
	if err != nil {
		return nil, err
	}

	a := &readerAction{ReaderRequest: r, readers: readers, log: broker.NewTopicLog(o.broker, &readers.Queue)}
	a.result.Version = admin.APIVersion
	a.now = o.broker.Catalog.ServerTime()
	if r.Action == admin.ReaderPeek {
		a.d, err = o.broker.Catalog.DescribeConsumer(ctx, &readers.Queue, r.Reader)
	} else {
		a.d, err = readers.DescribeStopped(ctx, r.Reader)
	}
	if err == nil {
		err = a.run(ctx)
	}

	switch {
	case err == nil:
		return &a.result, nil
	case errors.Is(err, admin.ErrConflict), errors.Is(err, admin.ErrInvalidQuery):
		return nil, err
	case errors.Is(err, catalog.ErrConnected), errors.Is(err, catalog.ErrNoRewind):
		return nil, conflict("%v", err)
	case errors.Is(err, catalog.ErrNotFound) && !errors.Is(err, catalog.ErrPartlyMoved):
		return nil, conflict("the reader or its topic has just been dropped")
	}
	return nil, unavailableError(err.Error())
}

func (a *readerAction) run(ctx context.Context) error {
	if a.Partition != nil && a.d.Partition(*a.Partition) == nil {
		return invalidQuery("the topic has no partition %d", *a.Partition)
	}
	if a.Action == admin.ReaderPeek {
		return a.peek(ctx)
	}

	from, err := a.offsets(ctx, a.d.ReadFrom, a.mayBeHidden)
	switch {
	case err != nil:
		return err
	case a.Action == admin.ReaderSeek:
		return a.seek(ctx, from)
	case a.Action == admin.ReaderSkip:
		return a.skip(ctx, from)
	}
	return a.drop(ctx, from)
}

func stored(p *ydb.Partition) consumer.Span {
	return consumer.Span{Partition: p.ID, From: p.Start, End: p.End}
}

func uncommitted(p *ydb.Partition) consumer.Span {
	return consumer.Span{Partition: p.ID, From: p.FirstUncommitted(), End: p.End}
}

// mayBeHidden returns the uncommitted messages that the reader's start time may hide. Searching them costs a storage blob of
// the read quota, so the span is empty if the server's age of the first one is enough.
func (a *readerAction) mayBeHidden(p *ydb.Partition) consumer.Span {
	span := uncommitted(p)
	if p.Committed >= p.Start && p.CommittedLag > 0 && a.now.Add(-p.CommittedLag).After(a.d.ReadFrom) {
		span.End = span.From
	}
	return span
}

// offsets returns where the messages from the time since on begin, within a span of each partition. For the zero time, it
// reads nothing.
func (a *readerAction) offsets(ctx context.Context, since time.Time, spanOf func(*ydb.Partition) consumer.Span) (catalog.Offsets, error) {
	offsets := catalog.Offsets{}
	var searched []consumer.Span
	for i := range a.d.Partitions {
		span := spanOf(&a.d.Partitions[i])
		offsets[span.Partition] = span.From
		if !since.IsZero() {
			searched = append(searched, span)
		}
	}

	found, err := a.log.FirstSince(ctx, searched, since)
	for _, e := range found {
		offsets[e.Partition] = e.Offset
	}
	return offsets, err
}

// peek adds the oldest uncommitted message of the requested partition, or of all partitions, to the result.
func (a *readerAction) peek(ctx context.Context) error {
	var spans []consumer.Span
	for i := range a.d.Partitions {
		if p := &a.d.Partitions[i]; a.Partition == nil || p.ID == *a.Partition {
			spans = append(spans, uncommitted(p))
		}
	}
	firsts, err := a.log.FirstSince(ctx, spans, a.d.ReadFrom)
	firsts = slices.DeleteFunc(firsts, func(e broker.LogEntry) bool { return e.Written.IsZero() })
	if err != nil || len(firsts) == 0 {
		return err
	}

	oldest := slices.MinFunc(firsts, func(a, b broker.LogEntry) int { return a.Written.Compare(b.Written) })
	a.result.Message, err = a.log.Message(ctx, oldest, cmp.Or(a.BodyLimit, admin.DefaultBodyLimit))
	return err
}

func (a *readerAction) skip(ctx context.Context, from catalog.Offsets) error {
	p := a.d.Partition(*a.Partition)
	if a.Offset < from[p.ID] {
		return conflict("the reader is already past offset %d of partition %d", a.Offset, p.ID)
	}
	if ancestor := from.Unfinished(a.d, p); ancestor != nil {
		return conflict("partition %d waits for partition %d, from which it was split", p.ID, ancestor.ID)
	}
	if err := a.peek(ctx); err != nil {
		return err
	}
	if a.result.Message == nil || a.result.Message.Offset != a.Offset {
		return conflict("offset %d is not the first uncommitted message of partition %d", a.Offset, p.ID)
	}

	from[p.ID] = a.Offset // The offsets of a partition can have gaps.
	to := maps.Clone(from)
	to[p.ID]++
	return a.move(ctx, from, to)
}

func (a *readerAction) seek(ctx context.Context, from catalog.Offsets) (err error) {
	to := catalog.Offsets{}
	switch {
	case a.Plan != "":
		to, err = parseSeekPlan(a.Plan, a.readers.Queue.TopicCreated)
	case a.Since != 0:
		to, err = a.offsets(ctx, time.UnixMilli(a.Since), stored)
	case a.To == admin.SeekEnd:
		for _, p := range a.d.Partitions {
			to[p.ID] = p.End
		}
	}
	if err != nil {
		return err
	}

	plan := []byte(a.readers.Queue.TopicCreated)
	for i := range a.d.Partitions {
		p := &a.d.Partitions[i]
		to[p.ID] = min(max(to[p.ID], p.Start), p.End)
		if to.Unfinished(a.d, p) != nil { // A group's later messages follow those in the ancestor.
			to[p.ID] = p.Start
		}
		if to[p.ID] > p.Start {
			plan = fmt.Appendf(plan, " %d:%d", p.ID, to[p.ID])
		}
	}
	a.result.Plan = base64.RawURLEncoding.EncodeToString(append(plan, '\n'))
	return a.move(ctx, from, to)
}

// parseSeekPlan decodes the base64 of a topic's ID, " <partition>:<offset>" for each partition that does not begin at its
// oldest message, and a line feed.
func parseSeekPlan(plan, topicID string) (catalog.Offsets, error) {
	raw, err := base64.RawURLEncoding.DecodeString(plan)
	text, whole := strings.CutSuffix(string(raw), "\n")
	fields := strings.Split(text, " ")
	offsets := catalog.Offsets{}
	for i := 1; i < len(fields) && err == nil; i++ {
		var partition, offset int64
		_, err = fmt.Sscanf(fields[i], "%d:%d", &partition, &offset)
		offsets[partition] = offset
	}
	if err != nil || !whole || fields[0] != topicID {
		return nil, invalidQuery("plan is not from the preview of a seek on this topic")
	}
	return offsets, nil
}

// move counts the difference between two sets of offsets, and applies it unless this is a preview.
func (a *readerAction) move(ctx context.Context, from, to catalog.Offsets) error {
	for _, id := range slices.Sorted(maps.Keys(from)) {
		if from[id] != to[id] {
			a.result.Moves = append(a.result.Moves, admin.ReaderMove{Partition: id, From: from[id], To: to[id]})
			a.result.Skipped += max(0, to[id]-from[id])
			a.result.Repeated += max(0, from[id]-to[id])
		}
	}
	if !a.Apply {
		return nil
	}
	return a.readers.Move(ctx, a.Reader, a.d, from, to)
}

func (a *readerAction) drop(ctx context.Context, from catalog.Offsets) (err error) {
	for _, p := range a.d.Partitions {
		a.result.Skipped += max(0, p.End-from[p.ID])
	}

	dropsTopic := a.readers.KeepsTopic(a.Reader)
	if a.Apply {
		dropsTopic, err = a.readers.Drop(ctx, a.Reader)
	}
	if dropsTopic {
		a.result.DroppedTopic = a.readers.Queue.Topic
	}
	return err
}
