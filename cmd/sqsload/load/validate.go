package load

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

func (o *Options) validate() error {
	switch o.Scenario {
	case Send, SendBatch, Cycle, CycleBatch, Drain, Backlog, Soak, HotKey, Mixed:
	default:
		return fmt.Errorf("unknown scenario %q", o.Scenario)
	}
	return errors.Join(o.validateLoad(), o.validateLines(), o.validateQueues(), o.validateReceivers(), o.validateInstances(), o.validateWriters(), o.validateTopics())
}

func (o *Options) validateLoad() error {
	switch {
	case o.Connections < 1 || o.Connections > maxConnections:
		return fmt.Errorf("connections: want 1 to %d, not %d", maxConnections, o.Connections)
	case o.BodyBytes < minBody || o.BodyBytes > maxBody:
		return fmt.Errorf("body: want %d to %d bytes, not %d", minBody, maxBody, o.BodyBytes)
	case o.BodyLeast < minBody || o.BodyLeast > o.BodyBytes:
		return fmt.Errorf("body: want a minimum between %d bytes and the maximum, not %d", minBody, o.BodyLeast)
	case o.batch()*o.BodyBytes > maxBody && len(o.Lines) == 0:
		return fmt.Errorf("body: a batch of ten must not exceed %d bytes", maxBody)
	case o.Warmup < 0 || o.Duration < 0:
		return errors.New("warm-up and duration cannot be negative")
	case !(o.Rate >= 0) || o.Messages < 0:
		return errors.New("rate and messages cannot be negative")
	}
	return nil
}

func (o *Options) validateQueues() error {
	switch {
	case o.Queues < 1 || o.Queues > maxQueues:
		return fmt.Errorf("queues: want 1 to %d, not %d", maxQueues, o.Queues)
	case o.Queues > 1 && o.Queue != "":
		return errors.New("queues: more than one cannot be combined with --queue")
	case o.Partitions < 0 || o.MaxPartitions < o.Partitions:
		return fmt.Errorf("partitions: want 0 <= --partitions <= --partitions-max, not %d and %d", o.Partitions, o.MaxPartitions)
	case o.Shards < 0:
		return fmt.Errorf("shards: want at least 0, not %d", o.Shards)
	case !(o.Skew >= 0 && o.Skew <= 10):
		return fmt.Errorf("skew: want 0 to 10, not %g", o.Skew)
	case o.Skew != 0 && !o.FIFO:
		return errors.New("skew: only a FIFO queue has groups (--fifo)")
	case !o.FIFO && o.Groups != 0:
		return errors.New("groups: only a FIFO queue has groups (--fifo)")
	case o.Groups < 0 || o.Groups > 1_000_000 || o.groups() > 10_000_000:
		return fmt.Errorf("groups: want 1 to 1000000 per queue and at most 10000000 in total, not %d", o.Groups)
	}
	return nil
}

func (o *Options) validateReceivers() error {
	canRedrive := o.Queues <= 1 && !o.shared() && o.receives()
	fractionalWait := o.Wait > 0 && o.Wait%time.Second != 0
	switch {
	case !(o.Fail >= 0 && o.Fail < 1):
		return fmt.Errorf("fail: want a fraction of at least 0 and below 1, not %g", o.Fail)
	case o.MaxReceives < 0 || o.MaxReceives > maxMaxReceives:
		return fmt.Errorf("max-receives: want 0 to %d, not %d", maxMaxReceives, o.MaxReceives)
	case o.MaxReceives > 0 && !canRedrive:
		return errors.New("max-receives: requires one queue, one process and a scenario that receives")
	case o.Work < 0 || o.Work > time.Hour:
		return fmt.Errorf("work: want 0 to 1h, not %s", o.Work)
	case o.Wait > 20*time.Second || fractionalWait:
		return fmt.Errorf("wait: want whole seconds up to 20s, not %s", o.Wait)
	case o.Visibility < time.Second || o.Visibility > 12*time.Hour || o.Visibility%time.Second != 0:
		return fmt.Errorf("visibility: want whole seconds from 1s to 12h, not %s", o.Visibility)
	}
	return nil
}

func (o *Options) validateInstances() error {
	switch {
	case o.Instance < 1 || o.Instance > o.Instances || o.Instances > maxInstances:
		return fmt.Errorf("instance: want 1/n to n/n, n at most %d, not %d/%d", maxInstances, o.Instance, o.Instances)
	case !o.shared():
		return nil
	case o.Seed == 0:
		return errors.New("instance: processes that share a load need the same --seed")
	case o.FIFO && o.Groups < o.Instances:
		return fmt.Errorf("instance: %d instances need at least one group each, but there are %d", o.Instances, o.Groups)
	case o.Scenario == Mixed || o.fills():
		return fmt.Errorf("instance: scenario %s supports only one process", o.Scenario)
	}
	return nil
}

func (o *Options) validateWriters() error {
	share := o.topicShare()
	switch {
	case o.TopicShare != nil && o.TopicWriters != 0:
		return errors.New("give either --topic-share or --topic-writers")
	case !(share >= 0 && share <= 1):
		return fmt.Errorf("topic-share: want 0 to 1, not %g", share)
	case share > 0 && o.Topics == nil:
		return errors.New("--topic-share needs the address of the Topic API (--topic)")
	case share > 0 && o.Queues > 1:
		return errors.New("--topic-share supports only one queue")
	case share == 0 && o.Scenario != Mixed:
		return nil
	}

	for _, codec := range o.Codecs {
		if !slices.Contains(Codecs(), codec) {
			return fmt.Errorf("codec %q: want one of %v", codec, Codecs())
		}
	}
	return nil
}

func (o *Options) validateTopics() error {
	if o.Scenario != Mixed {
		if o.TopicWriters != 0 || o.TopicReaders != 0 || o.Consumers != 0 {
			return errors.New("topic writers, readers and consumers require scenario mixed")
		}
		return nil
	}
	switch {
	case o.Topics == nil:
		return errors.New("scenario mixed needs the address of the Topic API (--topic)")
	case o.Queues > 1:
		return errors.New("scenario mixed supports only one queue")
	case min(o.TopicWriters, o.TopicReaders) < 0 || max(o.TopicWriters, o.TopicReaders) > maxTopicClients:
		return fmt.Errorf("topic writers and readers: want 0 to %d of each", maxTopicClients)
	case o.Consumers > o.TopicReaders || o.Consumers < 0:
		return fmt.Errorf("topic consumers: want at most one per reader (%d), not %d", o.TopicReaders, o.Consumers)
	}
	return nil
}
