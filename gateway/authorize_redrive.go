package gateway

import (
	"cmp"
	"context"
	"strings"
	"time"

	"sqsgate/consumer"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/operator"
	"sqsgate/gateway/request"
)

// These bound the search of a dead-letter queue for the queues to which its messages would return.
const (
	originSearchTime     = 3 * time.Second
	originSearchMessages = 100_000
)

// mustConfine reports whether a task without a destination could return messages to a queue to which its caller may not
// send. mayMove has checked only the queues that still use the dead-letter queue. t.Cursor must be set.
func (s *Server) mustConfine(ctx context.Context, c *request.Call, source *broker.Queue, t *catalog.Task) bool {
	switch {
	case t.Destination != "":
		return false
	case !c.Caller.Allows("SendMessage", ""):
		return true
	case !s.guard.MayDenySends(c.Auth()):
		return false
	case s.opts.Policies == auth.ModeEnforce || t.Cursor == "":
		return true
	}

	origins, complete := s.originsOf(ctx, source)
	for name := range origins {
		q, _ := s.catalog.Cached(name)
		q.Name = cmp.Or(q.Name, s.guard.Canonical(name))
		if s.guard.DeniesSendTo(c.Auth(), &q) {
			return true
		}
	}
	return !complete
}

// originsOf returns the names of the queues from which the messages of a dead-letter queue came, and whether it has
// seen every message.
func (s *Server) originsOf(ctx context.Context, q *broker.Queue) (names map[string]bool, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, originSearchTime)
	defer cancel()

	names = make(map[string]bool)
	var cursor []consumer.Position
	for scanned := int64(0); ctx.Err() == nil; {
		page, err := s.broker.Peek(ctx, q, forward.Peek{Max: operator.MaxMessageLimit, BodyLimit: 1}, cursor, nil)
		if err != nil {
			break
		}

		for i := range page.Entries {
			m := &page.Entries[i].Message
			if m.DeadLetterSubscription != "" { // A peek shows the subscription's queue instead of the one that a move uses.
				return names, false
			}
			source := m.DeadLetterSource // a name, or an ARN that the server would not accept from a client
			names[source[strings.LastIndexByte(source, ':')+1:]] = true
		}
		cursor = page.Cursor
		if len(cursor) == 0 {
			return names, true
		}
		scanned += page.Scanned
		if scanned >= originSearchMessages {
			break
		}
	}
	return names, false
}
