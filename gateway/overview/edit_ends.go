package overview

import (
	"context"
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/operator"
)

// A bulk action, such as a redrive, takes one request per page of messages. It stops at the end offsets that the queue
// had when it began, so that it does not pick up redriven messages that have failed again and returned. The page tokens
// carry those offsets.

// maxEndsBytes limits the encoded end offsets in a page token, to stay well below the HTTP header limit. It suffices
// for about 500 partitions with messages.
const maxEndsBytes = 8 << 10

// searchBelowEnds gets the next page of a bulk action, leaving out messages that arrived after the action began. It
// also returns the encoded end offsets, which the caller appends to the next page token.
func (e *editor) searchBelowEnds(ctx context.Context, query *admin.MessageQuery, p forward.Peek) (page *broker.Peeked, suffix string, err error) {
	first := query.PageToken == ""
	token, encoded, bounded := strings.Cut(query.PageToken, operator.EndsSeparator)
	query.PageToken = token

	page, err = e.overview.peek(ctx, e.queue, query, p)
	if err != nil {
		return nil, "", err
	}

	e.limitPartitions(page)
	switch {
	case bounded:
		return page, operator.EndsSeparator + encoded, dropLaterArrivals(page, encoded, query.Partition != nil)
	case !first, len(page.Cursor) == 0, query.Newest:
		return page, "", nil
	}

	ends, _, err := e.overview.broker.Ends(ctx, e.queue)
	if err != nil || len(ends) > maxEndsBytes {
		return page, "", err
	}
	return page, operator.EndsSeparator + base64.RawURLEncoding.EncodeToString([]byte(ends)), nil
}

// dropLaterArrivals removes the entries of a page that are at or above the encoded end offsets, and moves its
// cursor past such messages.
func dropLaterArrivals(page *broker.Peeked, encoded string, onePartition bool) error {
	text, decodeErr := base64.RawURLEncoding.DecodeString(encoded)
	offsets, err := broker.ParseEnds(string(text))
	if decodeErr != nil || err != nil {
		return invalidQuery("page_token is not a valid page token")
	}
	ends := make(map[int64]int64, len(offsets))
	for _, p := range offsets {
		ends[p.Partition] = p.End
	}

	page.Entries = slices.DeleteFunc(page.Entries, func(e broker.PageEntry) bool { return e.Message.Offset >= ends[e.Message.Partition] })
	if len(page.Cursor) == 0 || page.Cursor[0].Offset < ends[page.Cursor[0].Partition] {
		return nil
	}

	partitions := slices.Sorted(maps.Keys(ends))
	next, _ := slices.BinarySearch(partitions, page.Cursor[0].Partition+1)
	if onePartition || next == len(partitions) {
		page.Cursor = nil
		page.Remaining = 0
		return nil
	}
	page.Cursor = []consumer.Position{{Partition: partitions[next]}}
	return nil
}
