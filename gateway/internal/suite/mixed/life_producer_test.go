package mixed_test

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"

	"sqsgate/internal/testing/testcheck"
)

type producerKind string

const (
	sqsSender   producerKind = "sqs"
	groupWriter producerKind = "group" // Its producer ID is its only key.
	keyedWriter producerKind = "keyed"
)

const (
	keysPerProducer = 3
	writeTimeout    = 10 * time.Second
)

// producer writes numbered messages with keys of its own. It never repeats a write that has failed.
type producer struct {
	life     *life
	kind     producerKind
	inFlight int // messages that it writes before it waits for their acknowledgements

	written      int
	acknowledged []string // bodies that the SQS worker must get
	writer       *topicwriter.Writer
	disconnect   func() // closes the writer's own driver
}

// produce writes inFlight messages. After an error, it replaces the writer, as the manual advises.
func (p *producer) produce() {
	bodies := make([]string, p.inFlight)
	for i := range bodies {
		p.written++
		key := fmt.Sprint(p.kind, p.inFlight)
		if p.kind != groupWriter {
			key += "-" + strconv.Itoa(p.written%keysPerProducer)
		}
		bodies[i] = bodyOf(key, p.written)
	}

	write := p.write
	if p.kind == sqsSender {
		write = p.send
	}
	ctx, cancel := context.WithTimeout(p.life.t.Context(), writeTimeout)
	defer cancel()
	if err := write(ctx, bodies); err != nil {
		p.life.events.Notef("writing %v failed: %v", bodies, err)
		p.closeWriter()
		return
	}

	p.life.events.Notef("wrote %v", bodies)
	p.acknowledged = append(p.acknowledged, bodies...)
}

func (p *producer) send(ctx context.Context, bodies []string) error {
	in := &sqs.SendMessageBatchInput{QueueUrl: p.life.url}
	for i, body := range bodies {
		in.Entries = append(in.Entries, types.SendMessageBatchRequestEntry{Id: new(strconv.Itoa(i)), MessageBody: &body, MessageGroupId: new(keyOf(body))})
	}

	out, err := p.life.sqs.SendMessageBatch(ctx, in)
	if err == nil && len(out.Failed) > 0 {
		return errors.New(*out.Failed[0].Code)
	}
	return err
}

func (p *producer) write(ctx context.Context, bodies []string) error {
	if err := p.openWriter(keyOf(bodies[0])); err != nil {
		return err
	}

	for _, body := range bodies {
		m := topicwriter.Message{Data: strings.NewReader(body), Metadata: map[string][]byte{"__key": []byte(keyOf(body))}}
		if p.kind == keyedWriter {
			m.Key = keyOf(body)
		}
		if err := p.writer.Write(ctx, m); err != nil {
			return err
		}
		testcheck.Sleep(time.Millisecond) // Each message gets its own request.
	}
	return p.writer.Flush(ctx)
}

func (p *producer) openWriter(key string) error {
	if p.writer != nil {
		return nil
	}

	db, err := p.life.openDriver()
	if err != nil {
		return err
	}
	var closed atomic.Bool
	p.disconnect = func() {
		closed.Store(true)
		closeClient(db)
	}
	retryUntilClosed := func(topicoptions.CheckErrorRetryArgs) topicoptions.CheckErrorRetryResult {
		if closed.Load() {
			return topicoptions.CheckErrorRetryDecisionStop
		}
		return topicoptions.CheckErrorRetryDecisionDefault
	}

	routing := topicoptions.WithWriterProducerID(key)
	if p.kind == keyedWriter {
		routing = topicoptions.WithWriteToManyPartitions(topicoptions.WithWriterPartitionByKey(keyRanges{}))
	}
	p.writer, err = db.Topic().StartWriter(p.life.queue, routing,
		topicoptions.WithWriterCodec(topictypes.CodecRaw),
		topicoptions.WithWriterWaitServerAck(p.inFlight == 1),
		topicoptions.WithWriterCheckRetryErrorFunction(retryUntilClosed),
	)
	if err != nil {
		p.disconnect()
	}
	return err
}

// closeWriter also closes the writer's driver. If the keyed writer's Close times out, the SDK leaves some of its
// sessions running, and they could store a failed write behind later ones.
func (p *producer) closeWriter() {
	if p.writer != nil {
		closeClient(p.writer)
		p.disconnect()
		p.writer = nil
	}
}

// keyRanges holds the active partitions by ID. It routes keys by their MD5, as a gateway does.
type keyRanges map[int64]topictypes.PartitionInfo

func (r keyRanges) ChoosePartition(m topicwriter.Message) (int64, error) {
	hash := md5.Sum([]byte(m.Key))
	for id, p := range r {
		belowEnd := len(p.ToBound) == 0 || bytes.Compare(hash[:], p.ToBound) < 0
		if belowEnd && bytes.Compare(hash[:], p.FromBound) >= 0 {
			return id, nil
		}
	}
	return 0, errors.New("no known partition has the key")
}

func (r keyRanges) AddNewPartitions(partitions ...topictypes.PartitionInfo) error {
	for _, p := range partitions {
		for _, parent := range p.ParentPartitionIDs {
			delete(r, parent)
		}
		if p.Active {
			r[p.PartitionID] = p
		}
	}
	return nil
}

func (r keyRanges) RemovePartition(id int64) { delete(r, id) }
