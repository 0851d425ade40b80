package auth

import (
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/policy"
	"sqsgate/gateway/sns"
	"sqsgate/internal/connlimit"
)

// decisionKey holds every input of a policy decision, so that the decision can be cached. Requests that change the
// catalog have more inputs, such as tags, and are not cached.
type decisionKey struct {
	action           string // the request's action, or another action that the request needs permission for
	name, user       string
	source           string // the queue that policies see as aws:SourceArn, if any
	covered          coverage
	secure           bool
	client           netip.Addr
	second, position int64 // the request's Unix time, and the offset reached in the catalog's log
}

// requestOf builds the policy.Request against which policies are evaluated for a call.
func (g *Guard) requestOf(c *Request, key *decisionKey) *policy.Request {
	r := &policy.Request{
		Action: qualified(key.action), Account: g.opts.Account, Region: g.opts.Region, Time: c.Start,
		PrincipalARN: g.CallerARN(c), User: key.user, SourceIP: key.client, Secure: key.secure,
	}
	if key.source != "" {
		r.SourceARN = g.Policies.queueARN(key.source)
	}
	if c.Action == "StartMessageMoveTask" && key.action != c.Action {
		r.Via = "sqs.amazonaws.com"
	}
	switch change := c.Change.(type) {
	case *api.CreateQueueRequest:
		r.RequestTags = change.Tags
	case *api.TagQueueRequest:
		r.RequestTags = change.Tags
	case *api.UntagQueueRequest:
		r.TagKeys = change.Keys
	case *sns.CreateTopicRequest:
		r.RequestTags = change.Tags
	case *sns.TagRequest:
		r.RequestTags = change.Tags
	case *sns.UntagRequest:
		r.TagKeys = change.Keys
	case *sns.SubscribeRequest:
		r.Protocol = change.Protocol
		r.Endpoint = g.Policies.canonicalEndpoint(change.Endpoint)
	}
	if r.RequestTags != nil {
		r.TagKeys = slices.Sorted(maps.Keys(r.RequestTags))
	}
	return r
}

// clientOf returns the address of a request's client, which is invalid if it is unknown, and whether the client used
// TLS. X-Forwarded header values are trusted only if a configured proxy has appended them.
func (o *Options) clientOf(r *http.Request) (client netip.Addr, secure bool) {
	client = connlimit.RemoteAddress(r)
	secure = r.TLS != nil
	if !o.ImplicitForwarders && connlimit.FromProxy(r, o.Forwarders) {
		if schemes := strings.Join(r.Header["X-Forwarded-Proto"], ","); schemes != "" {
			secure = strings.EqualFold(strings.TrimSpace(schemes[strings.LastIndexByte(schemes, ',')+1:]), "https")
		}
		if r.Header["X-Forwarded-For"] != nil {
			client, _ = connlimit.ForwardedFor(r, o.Forwarders)
		}
	}
	return client.Unmap(), secure
}
