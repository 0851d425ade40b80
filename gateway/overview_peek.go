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
	"sqsgate/consumer/lease"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/forward"
)

// peekTimeout bounds a peek, including the retries while the queue changes its owner.
const peekTimeout = 8 * time.Second

// Messages implements admin.Peeker.
func (o *Overview) Messages(ctx context.Context, name string, query admin.MessageQuery) (*admin.MessageList, error) {
	entries, token, err := o.peek(ctx, name, &query, false)
	if err != nil {
		return nil, err
	}
	list := &admin.MessageList{Version: admin.APIVersion, Time: o.s.opts.Now().UnixMilli(), Messages: []admin.Message{}, NextPageToken: token}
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
	list := &admin.BlockedGroupList{Version: admin.APIVersion, Time: o.s.opts.Now().UnixMilli(), Groups: []admin.BlockedGroup{}, NextPageToken: token}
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
func (o *Overview) peek(ctx context.Context, name string, query *admin.MessageQuery, blocking bool) ([]peekEntry, string, error) {
	ctx, cancel := context.WithTimeout(ctx, peekTimeout)
	defer cancel()
	c := o.s.opts.Catalog
	if err := c.Await(ctx); err != nil {
		return nil, "", errors.Join(admin.ErrNotReady, err)
	}
	found, ok := c.Look(name)
	if !ok {
		return nil, "", admin.ErrNoQueue
	}
	q := o.s.queues.parse(found).now(c)
	request, err := peekRequest(q, query, blocking)
	if err != nil {
		return nil, "", fmt.Errorf("%w: %w", admin.ErrInvalidQuery, err)
	}
	out := o.s.dispatch(ctx, q, &operation{kind: opPeek, peek: request})
	switch {
	case errors.Is(out.err, consumer.ErrNoPartition):
		return nil, "", fmt.Errorf("%w: the queue has no partition %d", admin.ErrInvalidQuery, request.Partition)
	case isGone(out.err):
		return nil, "", admin.ErrNoQueue
	case out.err != nil:
		return nil, "", fmt.Errorf("%w: %s", admin.ErrUnavailable, strings.ReplaceAll(out.err.Error(), "\n", "; "))
	case out.peeked.Next == nil:
		return out.peeked.Entries, "", nil
	}
	token := fmt.Appendf(nil, peekToken, q.Incarnation, out.peeked.Next.Partition, out.peeked.Next.Offset)
	return out.peeked.Entries, base64.RawURLEncoding.EncodeToString(token), nil
}

// peekToken is the format of a decoded page token: incarnation, partition and offset.
const peekToken = "%x.%d.%d\n"

// stateNames returns the admin API's names of the message states, by lease.State.
func stateNames() []string {
	return []string{lease.StateVisible: admin.MessageVisible, lease.StateInFlight: admin.MessageInFlight, lease.StateDelayed: admin.MessageDelayed}
}

// peekRequest checks a query and converts it. Its errors are meant for the user.
func peekRequest(q *queue, query *admin.MessageQuery, blocking bool) (*forward.Peek, error) {
	state := slices.Index(stateNames(), query.State)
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
	if !validPeek(p) {
		return nil, errors.New("a position or a limit is out of range")
	}
	return p, nil
}

// validPeek reports whether the numbers of a peek are in range.
func validPeek(p *forward.Peek) bool {
	return p != nil && p.Partition >= 0 && p.Offset >= 0 && int(p.State) < len(stateNames()) &&
		p.Max >= 1 && p.Max <= admin.MaxMessageLimit && p.BodyLimit >= 1 && p.BodyLimit <= admin.MaxBodyLimit
}
