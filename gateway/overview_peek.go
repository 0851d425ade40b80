package gateway

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/forward"
	"sqsgate/gateway/internal/broker"
)

// peekTimeout bounds a peek, including the retries while the queue changes its owner.
const peekTimeout = 8 * time.Second

// Messages implements admin.Peeker.
func (o *Overview) Messages(ctx context.Context, name string, query admin.MessageQuery) (*admin.MessageList, error) {
	entries, token, err := o.peek(ctx, name, &query, false)
	if err != nil {
		return nil, err
	}
	list := &admin.MessageList{Version: admin.APIVersion, Time: o.opts.Now().UnixMilli(), Messages: []admin.Message{}, NextPageToken: token}
	for i := range entries {
		list.Messages = append(list.Messages, entries[i].Message)
	}
	return list, nil
}

// BlockedGroups implements admin.Peeker.
func (o *Overview) BlockedGroups(ctx context.Context, name string, query admin.MessageQuery) (*admin.BlockedGroupList, error) {
	entries, token, err := o.peek(ctx, name, &query, true)
	if err != nil {
		return nil, err
	}
	list := &admin.BlockedGroupList{Version: admin.APIVersion, Time: o.opts.Now().UnixMilli(), Groups: []admin.BlockedGroup{}, NextPageToken: token}
	for i := range entries {
		e, reason := &entries[i], admin.BlockedByParent // Nothing else stops a visible first message.
		switch e.Message.State {
		case admin.MessageInFlight:
			reason = admin.BlockedInFlight
		case admin.MessageDelayed:
			reason = admin.BlockedDelayed
		}
		list.Groups = append(list.Groups, admin.BlockedGroup{Group: e.Message.Group, Reason: reason, Waiting: e.Waiting, Message: e.Message})
	}
	return list, nil
}

// peek gets a page from the queue owner, and returns it with the token of the next one.
func (o *Overview) peek(ctx context.Context, name string, query *admin.MessageQuery, blocking bool) ([]broker.PageEntry, string, error) {
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()
	c := o.broker.Catalog
	if err := c.Await(ctx); err != nil {
		return nil, "", errors.Join(admin.ErrNotReady, err)
	}
	found, ok := c.Look(name)
	if !ok {
		return nil, "", admin.ErrNoQueue
	}
	q := o.broker.QueueOf(&found)
	request, err := peekRequest(q, query, blocking)
	if err != nil {
		return nil, "", fmt.Errorf("%w: %w", admin.ErrInvalidQuery, err)
	}
	page, err := o.broker.Peek(ctx, q, request)
	switch {
	case errors.Is(err, consumer.ErrNoPartition):
		return nil, "", fmt.Errorf("%w: the queue has no partition %d", admin.ErrInvalidQuery, request.Partition)
	case broker.IsGone(err):
		return nil, "", admin.ErrNoQueue
	case err != nil:
		return nil, "", fmt.Errorf("%w: %s", admin.ErrUnavailable, strings.ReplaceAll(err.Error(), "\n", "; "))
	case page.Next == nil:
		return page.Entries, "", nil
	}
	token := fmt.Appendf(nil, peekToken, q.Incarnation, page.Next.Partition, page.Next.Offset)
	return page.Entries, base64.RawURLEncoding.EncodeToString(token), nil
}

// peekToken is the format of a decoded page token: incarnation, partition and offset.
const peekToken = "%x.%d.%d\n"

// peekRequest checks a query and converts it. Its errors are meant for the user.
func peekRequest(q *broker.Queue, query *admin.MessageQuery, blocking bool) (*forward.Peek, error) {
	state := slices.Index(broker.StateNames(), query.State)
	switch {
	case state < 0:
		return nil, fmt.Errorf("state is %.64q and must be visible, in_flight or delayed", query.State)
	case blocking && !q.FIFO:
		return nil, errors.New("only FIFO queues have blocked groups")
	case blocking && query.State != "":
		return nil, errors.New("blocked groups cannot be filtered by state")
	case query.Offset != 0 && query.Partition == nil:
		return nil, errors.New("offset requires partition")
	case len(query.Group) > codec.MaxMetadataBytes:
		return nil, fmt.Errorf("group is longer than %d bytes", codec.MaxMetadataBytes)
	}
	p := &forward.Peek{
		Offset: query.Offset, State: uint8(state), Group: query.Group, Blocking: blocking,
		Max: cmp.Or(query.Limit, admin.DefaultMessageLimit), BodyLimit: cmp.Or(query.BodyLimit, admin.DefaultBodyLimit),
	}
	if query.Partition != nil {
		p.Partition, p.OnePartition = *query.Partition, true
	}
	if query.PageToken != "" {
		var incarnation uint64
		raw, err := base64.RawURLEncoding.DecodeString(query.PageToken)
		if err == nil {
			_, err = fmt.Sscanf(string(raw), peekToken, &incarnation, &p.Partition, &p.Offset)
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("page_token is %.64q, which is not a valid page token", query.PageToken)
		case incarnation != q.Incarnation:
			return nil, errors.New("page_token belongs to another queue, or to an earlier queue of this name")
		case p.OnePartition && p.Partition != *query.Partition:
			return nil, errors.New("page_token belongs to a list of another partition")
		}
	}
	if !broker.ValidPeek(p) {
		return nil, errors.New("a position or a limit is out of range")
	}
	return p, nil
}
