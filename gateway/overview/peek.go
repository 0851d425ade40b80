package overview

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
	"sqsgate/gateway/sns/filter"
	"sqsgate/internal/ydb"
)

// peekTimeout limits a message search, including retries while the queue moves to another gateway.
const peekTimeout = 8 * time.Second

// maxSelectionBytes bounds the strings in a message filter, which a replay stores in the catalog.
const maxSelectionBytes = 4096

// poisonReceives is the sum of receives and pauses from which a message that blocks its FIFO group is flagged as a possible
// poison message. A healthy message can also have several receives, if earlier messages of its batch were retried.
const poisonReceives = 8

// Messages implements admin.Peeker.
func (o *Overview) Messages(ctx context.Context, name string, query admin.MessageQuery) (*admin.MessageList, error) {
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()
	q, err := o.queue(ctx, name)
	if err != nil {
		return nil, err
	}
	o.awaitPublications(ctx, q, &query)
	list := &admin.MessageList{Version: admin.APIVersion, Time: o.opts.Now().UnixMilli(), Messages: []operator.Message{}}
	page, err := o.peek(ctx, q, &query, forward.Peek{})
	if err == nil && query.State == operator.StateDeleted && query.PageToken == "" {
		list.Reach, err = o.broker.Reach(ctx, q)
	}
	if err == nil && query.PageToken == "" {
		err = o.addReplayWindow(ctx, q, list)
	}
	if err != nil {
		return nil, adminError(err)
	}
	list.Lifetime = lifetimeOf(q)
	list.Positions = positionsOf(q, page.Entries).String()
	list.Scanned = page.Scanned
	list.Unreadable = int64(len(page.Unreadable))
	list.Remaining = page.Remaining
	list.NextPageToken = pageToken(q, &query, page)
	for i := range page.Entries {
		list.Messages = append(list.Messages, page.Entries[i].Message)
	}
	list.InvalidSources = o.invalidSources(q, list.Messages)
	return list, nil
}

// invalidSources returns the source queues of dead letters to which a redrive from q cannot return them.
func (o *Overview) invalidSources(q *broker.Queue, messages []operator.Message) []string {
	invalid := []string{}
	checked := map[string]bool{"": true}
	for i := range messages {
		source := messages[i].DeadLetterSource
		if !checked[source] && o.checkRedrive(q, source) != nil {
			invalid = append(invalid, source)
		}
		checked[source] = true
	}
	return invalid
}

// lifetimeOf returns the time from a message's SentTimestamp to its expiry, in milliseconds.
func lifetimeOf(q *broker.Queue) int64 { return q.Lifetime().Milliseconds() }

// expiredUpTo returns the latest SentTimestamp of an expired message.
func (o *Overview) expiredUpTo(q *broker.Queue) int64 {
	return q.Restores.ExpiredUpTo(o.opts.Now().UnixMilli(), lifetimeOf(q))
}

// addReplayWindow sets the fields of a first page that tell for how long messages can be replayed.
func (o *Overview) addReplayWindow(ctx context.Context, q *broker.Queue, list *admin.MessageList) error {
	since, topicPeriod, err := o.broker.ReplayableSince(ctx, q)
	if err != nil {
		return err
	}

	list.ReplayableSince = since
	list.ReplayPeriod = min(topicPeriod, lifetimeOf(q))
	list.Restored = q.Restores.PeriodBegan(lifetimeOf(q))
	return nil
}

// BlockedGroups implements admin.Peeker.
func (o *Overview) BlockedGroups(ctx context.Context, name string, query admin.MessageQuery) (*admin.BlockedGroupList, error) {
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()
	q, err := o.queue(ctx, name)
	if err != nil {
		return nil, err
	}
	o.awaitPublications(ctx, q, &query)
	page, err := o.peek(ctx, q, &query, forward.Peek{Blocking: true, Ranked: query.Ranked && query.PageToken == ""})
	if err != nil {
		return nil, adminError(err)
	}
	list := &admin.BlockedGroupList{Version: admin.APIVersion, Time: o.opts.Now().UnixMilli(), Groups: []admin.BlockedGroup{}, NextPageToken: pageToken(q, &query, page)}
	list.RankingIncomplete = page.Incomplete
	for i := range page.Entries {
		e := &page.Entries[i]
		reason := admin.BlockedByParent // Only a parent partition can block a group whose first message is visible.
		switch {
		case e.Message.Moving:
			reason = admin.BlockedMoving
		case e.Message.State == operator.StateInFlight:
			reason = admin.BlockedInFlight
		case e.Message.State == operator.StateDelayed:
			reason = admin.BlockedDelayed
		}
		list.Groups = append(list.Groups, admin.BlockedGroup{
			Group: e.Message.Group, Reason: reason, Waiting: e.Waiting, Message: e.Message,
			MaybePoison: e.Tries() >= poisonReceives && !e.Message.Moving,
		})
	}
	return list, nil
}

// queue looks up a queue in the catalog, without checking that it is usable.
func (o *Overview) queue(ctx context.Context, name string) (*broker.Queue, error) {
	if err := o.broker.Catalog.Await(ctx); err != nil {
		return nil, errors.Join(admin.ErrNotReady, err)
	}
	found, ok := o.broker.Catalog.Cached(name)
	if !ok {
		return nil, admin.ErrNoQueue
	}
	return o.broker.QueueOf(&found), nil
}

// awaitPublications waits for pending SNS deliveries to the queue, so that a query's first page includes them.
func (o *Overview) awaitPublications(ctx context.Context, q *broker.Queue, query *admin.MessageQuery) {
	if query.PageToken == "" && query.State != operator.StateDeleted {
		o.broker.AwaitPublications(ctx, q)
	}
}

// peek returns a page of the messages that match a query, without receiving them. p supplies further search options.
// Errors come from the broker, or wrap admin.ErrInvalidQuery.
func (o *Overview) peek(ctx context.Context, q *broker.Queue, query *admin.MessageQuery, p forward.Peek) (*broker.Peeked, error) {
	return o.peekWithin(ctx, q, query, p, nil)
}

// peekWithin is like peek, but searches only some offsets. See broker.Broker.Peek.
func (o *Overview) peekWithin(ctx context.Context, q *broker.Queue, query *admin.MessageQuery, p forward.Peek, within map[int64]consumer.Span) (*broker.Peeked, error) {
	if err := completePeek(&p, q, query); err != nil {
		return nil, err
	}
	cursor, err := parsePageToken(q, query)
	if err != nil {
		return nil, err
	}
	page, err := o.broker.Peek(ctx, q, p, cursor, within)
	if errors.Is(err, consumer.ErrNoPartition) {
		return nil, invalidQuery("the queue has no partition %d", p.Partition)
	}
	return page, err
}

func invalidQuery(format string, args ...any) error {
	return fmt.Errorf("%w: %s", admin.ErrInvalidQuery, fmt.Sprintf(format, args...))
}

type unavailableError string

func (e unavailableError) Error() string { return string(e) }

func (unavailableError) Unwrap() error { return admin.ErrUnavailable }

const errDiskFull = unavailableError("the server's disk is full; try again when space has been freed")

// adminError converts an error of the broker or the catalog to one of the admin API.
func adminError(err error) error {
	switch {
	case err == nil, errors.Is(err, admin.ErrInvalidQuery):
		return err
	case broker.IsGone(err), errors.Is(err, catalog.ErrNotFound):
		return admin.ErrNoQueue
	case ydb.DiskFull(err):
		return errDiskFull
	case errors.Is(err, consumer.ErrOverLimit):
		return fmt.Errorf("%w: a partition has too many changed messages that consumers have not reached yet", admin.ErrConflict)
	case errors.Is(err, catalog.ErrTaskActive), errors.Is(err, catalog.ErrTooManyTasks), errors.As(err, new(*consumer.UnmovableError)):
		return fmt.Errorf("%w: %w", admin.ErrConflict, err)
	}
	return fmt.Errorf("%w: %s", admin.ErrUnavailable, strings.ReplaceAll(err.Error(), "\n", "; "))
}

// completePeek validates an admin API query, and copies its fields into the broker request p.
func completePeek(p *forward.Peek, q *broker.Queue, query *admin.MessageQuery) error {
	state := slices.Index(broker.StateNames(), query.State)
	switch {
	case state < 0:
		return invalidQuery("state is %.64q and must be visible, in_flight, delayed or deleted", query.State)
	case p.Blocking && !q.FIFO:
		return invalidQuery("only FIFO queues have blocked groups")
	case p.Blocking && (query.State != "" || query.Newest):
		return invalidQuery("blocked groups cannot be filtered by state, or listed newest first")
	case query.Offset != 0 && query.Partition == nil:
		return invalidQuery("offset requires partition")
	case len(query.Group) > codec.MaxMetadataBytes:
		return invalidQuery("group is longer than %d bytes", codec.MaxMetadataBytes)
	case len(query.Contains)+len(query.Filter)+len(query.ID)+len(query.Attributes) > maxSelectionBytes:
		return invalidQuery("contains, filter, id and attribute together are longer than %d bytes", maxSelectionBytes)
	}
	if _, err := filter.Parse(query.Filter, filter.Body); err != nil {
		return invalidQuery("filter is not a valid filter policy: %v", err)
	}
	p.Offset = query.Offset
	p.State = uint8(state)
	p.Group = query.Group
	p.Selection = forward.Selection(query.Selection)
	p.Max = cmp.Or(query.Limit, admin.DefaultMessageLimit)
	p.BodyLimit = cmp.Or(query.BodyLimit, admin.DefaultBodyLimit)
	if query.Partition != nil {
		p.Partition = *query.Partition
		p.OnePartition = true
	}
	if !broker.ValidPeek(p) {
		return invalidQuery("a position or a limit is out of range")
	}
	p.Newest = query.Newest
	return nil
}

// A page token is the base64 of the queue's incarnation in hex, ".<partition>.<offset>" for each
// position of the cursor, newestSuffix if the list is newest first, and a line feed.
const newestSuffix = "<"

// pageToken returns the token of the page that follows, or "".
func pageToken(q *broker.Queue, query *admin.MessageQuery, page *broker.Peeked) string {
	if len(page.Cursor) == 0 {
		return ""
	}
	token := fmt.Appendf(nil, "%x", q.Incarnation)
	for _, at := range page.Cursor {
		token = fmt.Appendf(token, ".%d.%d", at.Partition, at.Offset)
	}
	if query.Newest {
		token = append(token, newestSuffix...)
	}
	return base64.RawURLEncoding.EncodeToString(append(token, '\n'))
}

// parsePageToken returns the offsets at which a query continues, or nil for its first page.
func parsePageToken(q *broker.Queue, query *admin.MessageQuery) (cursor []consumer.Position, err error) {
	if query.PageToken == "" {
		return nil, nil
	}
	raw, err := base64.RawURLEncoding.DecodeString(query.PageToken)
	text, whole := strings.CutSuffix(string(raw), "\n")
	text, newest := strings.CutSuffix(text, newestSuffix)
	fields := strings.Split(text, ".")
	for i := 1; i+1 < len(fields) && err == nil; i += 2 {
		partition, partitionErr := strconv.ParseUint(fields[i], 10, 63)
		offset, offsetErr := strconv.ParseUint(fields[i+1], 10, 63)
		cursor = append(cursor, consumer.Position{Partition: int64(partition), Offset: int64(offset)})
		err = cmp.Or(partitionErr, offsetErr)
	}
	switch {
	case err != nil || !whole || cursor == nil:
		return nil, invalidQuery("page_token is %.64q, which is not a valid page token", query.PageToken)
	case fields[0] != strconv.FormatUint(q.Incarnation, 16):
		return nil, invalidQuery("page_token belongs to another queue, or to an earlier queue of this name")
	case query.Partition != nil && cursor[0].Partition != *query.Partition:
		return nil, invalidQuery("page_token belongs to a list of another partition")
	case newest != query.Newest:
		return nil, invalidQuery("page_token belongs to a list in another order")
	}
	return cursor, nil
}
