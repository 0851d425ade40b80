package admin

import (
	"context"
	"math"
	"net/http"

	"github.com/gorilla/mux"

	"sqsgate/internal/audit"
)

// peek serves /api/queues/NAME/messages and /api/queues/NAME/blocked-groups.
func (a *queueAPI) peek(peeker Peeker) func(context.Context, *http.Request) (any, error) {
	return func(ctx context.Context, r *http.Request) (any, error) {
		name, err := pathName(r)
		if err != nil {
			return nil, err
		}
		list := mux.Vars(r)["list"]
		// The path may instead name a queue in a directory. A directory is not a queue, so only
		// one of the two exists.
		nested := name + "/" + list
		if found, _, err := a.queues.List(ctx, nested, "", 1); err == nil && len(found) > 0 && found[0].Name == nested {
			return a.describe(ctx, mux.SetURLVars(r, map[string]string{"name": nested}))
		}
		if err := a.opts.requireTokenBeyondLoopback(r); err != nil {
			return nil, &statusError{http.StatusForbidden, err.Error()}
		}
		if foreignOrigin(r) {
			a.opts.Audit.Record(auditEvent(r, audit.Denied, "foreign origin"))
			return nil, &statusError{http.StatusForbidden, "requests with a foreign Origin header are rejected"}
		}
		query, err := messageQuery(r)
		if err != nil {
			return nil, err
		}
		var page any
		if list == "messages" {
			page, err = peeker.Messages(ctx, name, query)
		} else {
			page, err = peeker.BlockedGroups(ctx, name, query)
		}
		if err != nil {
			return nil, withName(err, name)
		}
		a.opts.auditRead(r, name)
		return page, nil
	}
}

// foreignOrigin reports whether a page of another origin sent the request. Browsers send no
// Sec-Fetch-Site header to a plain HTTP address other than loopback.
func foreignOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return origin != "" && origin != "http://"+r.Host && origin != "https://"+r.Host
}

// messageQuery parses the parameters of a peek.
func messageQuery(r *http.Request) (MessageQuery, error) {
	values, err := parameters(r, "state", "group", "partition", "offset", "limit", "body_limit", "page_token")
	if err != nil {
		return MessageQuery{}, err
	}
	q := MessageQuery{State: values.Get("state"), Group: values.Get("group"), PageToken: values.Get("page_token")}
	if values.Has("partition") {
		q.Partition = new(int64)
		if *q.Partition, err = integer[int64](values, "partition", 0, math.MaxInt32, 0); err != nil {
			return q, err
		}
	}
	if q.Offset, err = integer[int64](values, "offset", 0, math.MaxInt64, 0); err != nil {
		return q, err
	}
	if q.Limit, err = integer(values, "limit", 1, MaxMessageLimit, 0); err != nil {
		return q, err
	}
	q.BodyLimit, err = integer(values, "body_limit", 1, MaxBodyLimit, 0)
	return q, err
}
