package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
)

var errSkippedWrite = errors.New("the server skipped the message as a duplicate")

// writeAsTopicClient stores a message in the partition of its group, as a Topic API writer does. It uses the gateway's
// wire, so that a power failure stops its responses too, but the gateway does not learn of the message.
func (g *gateway) writeAsTopicClient(ctx context.Context, q *simQueue, m *simMessage, out *codec.Message) (verdict, error) {
	layout, err := g.pool.Map(ctx, q.topic)
	if err != nil {
		return refused, err
	}
	id, _ := layout.ForGroup(m.group)
	record := foreignRecord(m, out)
	ack, err := g.writeRecord(ctx, q.topic, id, record.ProducerID, record)
	if err != nil {
		return unknown, err
	}
	if ack.GetWritten() == nil {
		return refused, errSkippedWrite
	}
	g.w.h.stored(m, place{id, ack.GetWritten().GetOffset()}, false)
	return done, nil
}

// otherQueueOf makes a third of the foreign messages sends to another queue, before or after a purge of that queue.
func otherQueueOf(m *simMessage) codec.Stamp {
	n := uint64(crc32.ChecksumIEEE([]byte(m.body)))
	if n%3 != 0 {
		return codec.Stamp{}
	}
	return codec.Stamp{Incarnation: ^m.queue.spec.Incarnation, Generation: n % 2}
}

// foreignRecord encodes a send to another queue, or else the message of a Topic API writer. Such a writer has copied the
// stamp of a send to this queue. If its own ID is public, it has copied a private one too.
func foreignRecord(m *simMessage, out *codec.Message) codec.Record {
	stamp := m.otherQueue
	producer := "sqsgate/"
	var copied []codec.Item
	if stamp == (codec.Stamp{}) {
		stamp.Incarnation = m.queue.spec.Incarnation
		producer = "writer/"
		if !out.PrivateDeduplication {
			copied = []codec.Item{{Key: "__sqs_deduplication_id", Value: []byte("copied")}}
		}
	}

	record, err := codec.EncodeStamped(out, &stamp)
	if err != nil {
		panic(err) // the simulation sends only valid messages
	}
	record.Metadata = slices.Concat(copied, record.Metadata)
	record.ProducerID = producer + m.body
	return record
}

// writeRecord writes one record in a session of its own.
func (g *gateway) writeRecord(ctx context.Context, path string, partition int64, producer string, record codec.Record) (*Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := g.wire.topics().StreamWrite(ctx)
	if err != nil {
		return nil, err
	}
	exchange := func(request *Ydb_Topic.StreamWriteMessage_FromClient) (*Ydb_Topic.StreamWriteMessage_FromServer, error) {
		if err := stream.Send(request); err != nil {
			return nil, err
		}
		response, err := stream.Recv()
		if err != nil {
			return nil, err
		}
		return response, ydb.Check(response.GetStatus(), response.GetIssues())
	}
	_, err = exchange(&Ydb_Topic.StreamWriteMessage_FromClient{ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_InitRequest{
		InitRequest: &Ydb_Topic.StreamWriteMessage_InitRequest{
			Path: path, ProducerId: producer, Partitioning: &Ydb_Topic.StreamWriteMessage_InitRequest_PartitionId{PartitionId: partition},
		},
	}})
	if err != nil {
		return nil, err
	}
	data := &Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{SeqNo: 1, CreatedAt: timestamppb.Now(), Data: record.Data, UncompressedSize: int64(len(record.Data))}
	for _, item := range record.Metadata {
		data.MetadataItems = append(data.MetadataItems, &Ydb_Topic.MetadataItem{Key: item.Key, Value: item.Value})
	}
	response, err := exchange(&Ydb_Topic.StreamWriteMessage_FromClient{ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{
		WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{
			Codec: int32(Ydb_Topic.Codec_CODEC_RAW), Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{data},
		},
	}})
	if err != nil {
		return nil, err
	}
	acks := response.GetWriteResponse().GetAcks()
	if len(acks) != 1 {
		return nil, fmt.Errorf("one message has %d acknowledgements", len(acks))
	}
	return acks[0], nil
}
