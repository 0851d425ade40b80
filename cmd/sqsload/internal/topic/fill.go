package topic

import (
	"context"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/internal/ydb"
)

const (
	// fillBytes is the size of the data in one request of Fill.
	fillBytes   = 256 << 10
	fillTimeout = time.Minute
)

// Fill writes count copies of a record to one partition of a queue. The data must not be empty, and is not compressed again.
func (c *Connection) Fill(ctx context.Context, queue string, partition int64, codec Ydb_Topic.Codec, data []byte, count int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, seqNo, err := ydb.OpenWriter(ctx, c.conn.Topics(), c.path(queue), partition, fmt.Sprint("fill-", partition))
	if err != nil {
		return fmt.Errorf("opening a writer for %s: %w", queue, err)
	}

	created := timestamppb.Now()
	for last := seqNo + count; seqNo < last; {
		request := &Ydb_Topic.StreamWriteMessage_WriteRequest{Codec: int32(codec)}
		for size := 0; size < fillBytes && seqNo < last; size += len(data) {
			seqNo++
			message := &Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{SeqNo: seqNo, CreatedAt: created, Data: data}
			request.Messages = append(request.Messages, message)
		}

		err := ydb.AwaitFor(fillTimeout, cancel, func() error {
			write := &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: request}
			if err := ydb.SendWrite(stream, &Ydb_Topic.StreamWriteMessage_FromClient{ClientMessage: write}); err != nil {
				return err
			}
			_, err := ydb.ReceiveWrite(stream)
			return err
		})
		if err != nil {
			return fmt.Errorf("writing to %s: %w", queue, err)
		}
	}
	return nil
}
