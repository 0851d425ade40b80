package gateway

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"sqsgate/codec"
	"sqsgate/consumer"
)

// attributesItem is a metadata key of the record format (codec/RECORD.md).
const attributesItem = "__message_attributes"

// warnOfUndecodableAttributes logs a warning if a message is delivered without its attributes because they cannot be
// decoded. The rate of the warning is limited for each queue.
func (s *Server) warnOfUndecodableAttributes(ctx context.Context, queue string, got *consumer.Received) {
	if !slices.ContainsFunc(got.Record.Metadata, isUndecodableAttributes) || !s.undecodable.ShouldLog(errors.New(queue)) {
		return
	}

	s.opts.Logger.LogAttrs(ctx, slog.LevelWarn, "cannot decode the metadata item __message_attributes; the message is delivered without it",
		slog.String("queue", queue), slog.Int64("partition", got.Partition), slog.Int64("offset", got.Offset),
		slog.String("remedy", "encode the item as protobuf, or write each attribute as a metadata item of its own"))
}

func isUndecodableAttributes(item codec.Item) bool {
	if item.Key != attributesItem {
		return false
	}

	_, problems := codec.Encodings{}.Decode(codec.Record{Metadata: []codec.Item{item}})
	return problems > 0
}
