package broker

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

// errorRow describes one error of the broker or its backend. An error matches if it wraps the sentinel and satisfies
// the condition. Either may be nil.
type errorRow struct {
	sentinel error
	when     func(error) bool
	class    Class
	// details returns the strings that the APIs insert into the class's text.
	details func(error) []any
	// code identifies the sentinel between gateways, and must never change. Every forwarded error keeps its class and
	// details, but errors.Is finds only a sentinel that has a code. Any other error arrives as consumer.ErrUnavailable,
	// and is retried.
	code int
}

func (r *errorRow) matches(err error) bool {
	wraps := r.sentinel == nil || errors.Is(err, r.sentinel)
	return wraps && (r.when == nil || r.when(err))
}

// errorTable lists the errors that have a class or a peer code. An error can match several rows, so specific causes
// precede general ones. Code 22 was used by earlier releases.
//
//nolint:gochecknoglobals // a constant table, which an overloaded gateway reads for most requests
var errorTable = []errorRow{
	rowOfType(SharedConsumer, func(e *catalog.SharedConsumerError) []any { return []any{e.Consumer, e.Topic} }),
	rowOfType(ServerLimit, func(e *catalog.LimitError) []any { return []any{e.Limit, strconv.Itoa(e.Value)} }),
	rowOfType(ShardsRejected, func(e *catalog.ShardsError) []any { return []any{e.Reason} }),
	rowOfType(AttributesRejected, func(e *catalog.AttributeError) []any { return []any{e.Reason} }),

	{sentinel: catalog.ErrDatabaseLimit, class: DatabaseLimit, details: reasonDetails},
	{when: ydb.DiskFull, class: DiskFull},
	{when: ydb.OverSchemaQuota, class: SchemaQuota},
	{sentinel: catalog.ErrNotFound, class: NotFound},
	{sentinel: consumer.ErrQueueGone, class: NotFound, code: 8},
	{sentinel: partition.ErrTopicGone, class: NotFound, code: 14},
	{sentinel: partition.ErrThrottled, class: Throttled, code: 11},
	{sentinel: partition.ErrOverloaded, class: Overloaded, code: 12},
	{sentinel: consumer.ErrThrottled, class: DeduplicationLimit, code: 6},
	{sentinel: consumer.ErrOverLimit, class: InFlightLimit, code: 5},
	{sentinel: partition.ErrReadOnly, class: ReadOnly},
	{sentinel: partition.ErrRejected, class: MessageRejected, details: reasonDetails, code: 15},
	{sentinel: codec.ErrMetadataTooLarge, class: MetadataTooLarge, code: 16},
	{sentinel: catalog.ErrRejected, when: ydb.SettingsRejected, class: SettingsRejected, details: reasonDetails},
	{sentinel: catalog.ErrRejected, when: ydb.Missing, class: PathRejected, details: reasonDetails},
	{sentinel: catalog.ErrRejected, class: EntryRejected},
	{sentinel: catalog.ErrInvalidName, class: InvalidName},

	{sentinel: consumer.ErrUnavailable, class: Unavailable},
	{sentinel: consumer.ErrMoved, class: Unavailable, code: 9},
	{sentinel: consumer.ErrInDoubt, class: Unavailable, code: 19},
	{sentinel: consumer.ErrBroken, class: Unavailable, code: 21},
	{sentinel: partition.ErrUnavailable, class: Unavailable, code: 10},
	{sentinel: partition.ErrDenied, class: Unavailable, code: 13},
	{sentinel: catalog.ErrUnavailable, class: Unavailable},
	{sentinel: context.DeadlineExceeded, class: Unavailable},
	{sentinel: context.Canceled, class: Unavailable},

	// The action that can get one of these errors handles it, because the response depends on the request.
	{sentinel: consumer.ErrHandle, class: Internal, code: 1},
	{sentinel: consumer.ErrExpired, class: Internal, code: 2},
	{sentinel: consumer.ErrGone, class: Internal, code: 3},
	{sentinel: consumer.ErrTooLong, class: Internal, code: 4},
	{sentinel: consumer.ErrBusy, class: Internal, code: 7},
	{sentinel: consumer.ErrOtherQueue, class: Internal, code: 18},
	{sentinel: consumer.ErrNoPartition, class: Internal, code: 20},
	{sentinel: ErrPurged, class: Internal, code: 17},
}

// rowOfType returns the row for the errors of type E.
func rowOfType[E error](class Class, details func(E) []any) errorRow {
	return errorRow{
		class: class,
		when: func(err error) bool {
			_, ok := errors.AsType[E](err)
			return ok
		},
		details: func(err error) []any {
			e, _ := errors.AsType[E](err)
			return details(e)
		},
	}
}

func reasonDetails(err error) []any { return []any{rejectionReason(err)} }

// rejectionReason returns the topic server's reason for rejecting a request, shortened for display.
func rejectionReason(err error) string {
	if limit, ok := errors.AsType[*catalog.TopicLimitError](err); ok {
		return fmt.Sprintf("%s; the server reports: %s", limit.Reason, rejectionReason(limit.Err))
	}
	status, ok := errors.AsType[*ydb.Error](err)
	if !ok || status.Issues == "" {
		return "the topic's codecs or limits do not allow it"
	}
	const maxBytes = 200
	return api.Clip(status.Issues, maxBytes)
}
