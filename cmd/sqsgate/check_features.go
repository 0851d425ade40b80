package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/ydb"
)

// create creates a test topic in the state root and describes it.
func (p *probe) create(ctx context.Context, change func(*Ydb_Topic.CreateTopicRequest)) (*Ydb_Topic.DescribeTopicResult, error) {
	req := p.objects.newTopic(p.stateRoot)
	change(req)
	return p.createAndDescribe(ctx, req)
}

func (p *probe) createAndDescribe(ctx context.Context, req *Ydb_Topic.CreateTopicRequest) (*Ydb_Topic.DescribeTopicResult, error) {
	if err := p.objects.createTopic(ctx, req); err != nil {
		return nil, err
	}
	t, err := ydb.DescribeSettings(ctx, p.conn.Topics(), req.GetPath())
	p.usage.serverless = p.usage.serverless || t.GetMeteringMode() != Ydb_Topic.MeteringMode_METERING_MODE_UNSPECIFIED
	return t, err
}

// speeds finds the highest write speed available for journals.
func (p *probe) speeds(ctx context.Context) {
	uses := "journals"
	for _, mib := range []int64{10, 1} {
		_, err := p.create(ctx, func(req *Ydb_Topic.CreateTopicRequest) {
			req.PartitionWriteSpeedBytesPerSecond, req.PartitionWriteBurstBytes = mib<<20, mib<<20
		})
		p.row(fmt.Sprintf("write speed of %d MiB/s", mib), has(err), uses)
		if err == nil {
			uses = ""
		}
	}
}

var errDropped = errors.New("the setting is silently ignored")

// retention finds the best available way to retain unread messages.
func (p *probe) retention(ctx context.Context) error {
	const (
		long = 97 * time.Hour
		week = 7 * 24 * time.Hour
		day  = 24 * time.Hour
	)
	importantErr := p.tryConsumer(ctx, &Ydb_Topic.Consumer{Important: true}, (*Ydb_Topic.Consumer).GetImportant)
	periodErr := p.tryConsumer(ctx, &Ydb_Topic.Consumer{AvailabilityPeriod: durationpb.New(long)}, hasAvailabilityPeriod)
	longErr := p.tryRetention(ctx, long, 0)
	reservedErr := p.tryRetention(ctx, week, 50<<10)
	dayErr := p.tryRetention(ctx, day, 0)

	// Queues use the first of these that works: an availability period, the long retention, and that of a day.
	const fallback = "queues, in place of availability periods"
	queuesTryLong := periodErr != nil
	queuesTryDay := queuesTryLong && longErr != nil

	p.row("important consumers", has(importantErr), "catalog and journals")
	p.row("availability period of consumers", has(periodErr), "queues")
	p.row("retention of 4 days and an hour", has(longErr), textIf(queuesTryLong, fallback))
	p.row("retention of a week with 50 GiB reserved", has(reservedErr), "catalog and journals, as a last resort")
	p.row("retention of a day", has(dayErr), textIf(queuesTryDay, fallback))

	if queuesTryDay && dayErr != nil {
		return fmt.Errorf("the database cannot retain messages until they are received: %w", errors.Join(periodErr, dayErr))
	}
	return nil
}

func textIf(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

func hasAvailabilityPeriod(c *Ydb_Topic.Consumer) bool { return c.GetAvailabilityPeriod() != nil }

// tryConsumer creates a topic with the consumer. hasSetting reports whether the database has kept the consumer's setting.
func (p *probe) tryConsumer(ctx context.Context, c *Ydb_Topic.Consumer, hasSetting func(*Ydb_Topic.Consumer) bool) error {
	c.Name = p.objects.name
	t, err := p.create(ctx, func(req *Ydb_Topic.CreateTopicRequest) { req.Consumers = []*Ydb_Topic.Consumer{c} })
	if err != nil {
		return err
	}
	if !hasSetting(ydb.ConsumerOf(t, c.GetName())) {
		return errDropped
	}
	return nil
}

// tryRetention creates a topic with the retention period, and with reserved storage unless storageMiB is 0.
func (p *probe) tryRetention(ctx context.Context, period time.Duration, storageMiB int64) error {
	_, err := p.create(ctx, func(req *Ydb_Topic.CreateTopicRequest) {
		req.RetentionPeriod = durationpb.New(period)
		req.RetentionStorageMb = storageMiB
	})
	return err
}

var errNoKeyRanges = errors.New("the server reports no key ranges for an autopartitioned topic, so message groups would change partitions after a split")

// queue creates a queue's topic, and writes and reads it as the gateway does.
func (p *probe) queue(ctx context.Context) error {
	consumer := p.objects.name
	req := p.objects.newTopic(p.stateRoot)
	req.Consumers = []*Ydb_Topic.Consumer{{Name: consumer}}
	req.PartitioningSettings = &Ydb_Topic.PartitioningSettings{
		MinActivePartitions: 2, // A single partition's key range has no bounds, so two are needed to detect key ranges.
		MaxActivePartitions: 10,
		AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
			Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
			PartitionWriteSpeed: &Ydb_Topic.AutoPartitioningWriteSpeedStrategy{
				StabilizationWindow: durationpb.New(30 * time.Second), UpUtilizationPercent: 80, DownUtilizationPercent: 20,
			},
		},
	}
	t, err := p.createAndDescribe(ctx, req)
	p.row("autopartitioning", has(err), "queues")
	if err != nil {
		return fmt.Errorf("cannot create autopartitioned topics: %w", err)
	}
	topic := req.GetPath()
	described, err := ydb.Describe(ctx, p.conn.Topics(), ydb.DescribeRequest{Path: topic})
	if err != nil {
		return err
	}
	hasRanges := len(described.Partitions[0].To) > 0
	p.row("key ranges of partitions", plain(hasRanges), "keeping a group in order when a partition splits")
	if !hasRanges {
		return errNoKeyRanges
	}
	p.row("consumer types", plain(ydb.HasType(ydb.ConsumerOf(t, consumer))), "detecting the consumers of YDB's own SQS API")
	seqNo, err := p.write(ctx, topic, 7<<40)
	p.row("writing with explicit sequence numbers", has(err), "sends, journals, moves")
	if err != nil {
		return fmt.Errorf("writing: %w", err)
	}
	_, last, err := ydb.OpenWriter(ctx, p.conn.Topics(), topic, 0, "check")
	if err == nil && last != seqNo {
		err = fmt.Errorf("the last sequence number is %d, not %d", last, seqNo)
	}
	p.row("last sequence number of a producer", has(err), "journals")
	if err != nil {
		return fmt.Errorf("reading a producer's last sequence number: %w", err)
	}
	reader, err := ydb.OpenReader(ctx, p.conn.Topics(), ydb.ReadRequest{Path: topic, Credit: 1 << 20})
	if err == nil {
		defer reader.Close()
		_, _, err = reader.Read()
	}
	p.row("reading without a consumer", has(err), "receives, journals")
	if err != nil {
		return fmt.Errorf("reading without a consumer: %w", err)
	}
	resp, err := p.conn.Topics().CommitOffset(ctx, &Ydb_Topic.CommitOffsetRequest{Path: topic, Consumer: consumer, Offset: 1})
	err = ydb.Operation(resp.GetOperation(), err, nil)
	p.row("commits", has(err), "journals, catalog")
	if err != nil {
		return fmt.Errorf("committing: %w", err)
	}
	return nil
}

func plain(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

// write writes one message and waits for its acknowledgement.
func (p *probe) write(ctx context.Context, topic string, seqNo int64) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, _, err := ydb.OpenWriter(ctx, p.conn.Topics(), topic, 0, "check")
	if err != nil {
		return 0, err
	}
	err = ydb.SendWrite(stream, &Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{
			Codec:    int32(Ydb_Topic.Codec_CODEC_RAW),
			Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{{SeqNo: seqNo, Data: []byte("x"), UncompressedSize: 1}},
		}},
	})
	if err == nil {
		_, err = ydb.ReceiveWrite(stream)
	}
	return seqNo, err
}

// probedConsumers is one more than the five that a public cloud documents for its streams.
const probedConsumers = 6

// consumers tests whether an administrator has limited the consumers of a topic to a few.
func (p *probe) consumers(ctx context.Context) {
	_, err := p.create(ctx, func(req *Ydb_Topic.CreateTopicRequest) {
		for n := range probedConsumers {
			req.Consumers = append(req.Consumers, &Ydb_Topic.Consumer{Name: p.objects.name + "-" + strconv.Itoa(n)})
		}
	})
	p.row(fmt.Sprintf("%d consumers per topic", probedConsumers), has(err), "many queues on one topic")
}

// testNode is a coordination node, or the error of creating it.
type testNode struct {
	path string
	err  error
}

// coordination reports whether the coordination node could be created and used.
func (p *probe) coordination(ctx context.Context, node testNode) error {
	err := node.err
	if err == nil {
		err = p.hold(ctx, node.path)
	}
	p.row("coordination nodes", has(err), "membership, also of a single gateway")
	if err != nil {
		return fmt.Errorf("cannot use a coordination node: %w", err)
	}
	return nil
}

// hold acquires and releases an ephemeral semaphore, as every gateway does. No gateway watches this semaphore.
func (p *probe) hold(ctx context.Context, node string) error {
	holder := ydb.NewHolder(ydb.HolderOptions{
		Client:      p.conn.Coordination(),
		Node:        node,
		Semaphore:   p.objects.name,
		Description: "sqsgate check",
		Timeout:     ydb.ResponseTimeout,
	})
	return holder.Hold(ctx, func(ydb.Observation) { holder.Release() })
}
