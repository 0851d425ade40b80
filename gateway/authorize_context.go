package gateway

import (
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/internal/policy"
	"sqsgate/gateway/peer"
	"sqsgate/gateway/sns"
)

// decisionKey holds all that the decision on a call depends on, unless the call changes the catalog.
type decisionKey struct {
	action           string // the call's own, or one that it needs in addition
	name, user       string
	source           string // the queue that acts for the caller, if any
	own, secure      bool
	client           netip.Addr
	second, position int64 // of the clock and of the catalog
}

// requestOf describes a call to the policies.
func (g *guard) requestOf(c *call, key *decisionKey) *policy.Request {
	r := &policy.Request{
		Action: key.action, Account: g.opts.Account, Region: g.opts.Region, Time: c.event.start,
		PrincipalARN: g.opts.callerARN(c), User: key.user, SourceIP: key.client, Secure: key.secure,
	}
	if !strings.HasPrefix(r.Action, sns.ActionPrefix) {
		r.Action = "sqs:" + r.Action
	}
	if key.source != "" {
		r.SourceARN = g.policies.queueARN(key.source)
	}
	if c.event.action == "StartMessageMoveTask" && key.action != c.event.action {
		r.Via = "sqs.amazonaws.com"
	}
	switch change := c.event.change.(type) {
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
		r.Endpoint = g.policies.canonicalEndpoint(change.Endpoint)
	}
	if r.RequestTags != nil {
		r.TagKeys = slices.Sorted(maps.Keys(r.RequestTags))
	}
	return r
}

// clientOf returns the address of a request's client, which is invalid if it is unknown, and whether the
// client used TLS. Of the X-Forwarded headers, only the values that a listed proxy has appended count.
func (o *Options) clientOf(r *http.Request) (client netip.Addr, secure bool) {
	client = peer.RemoteAddress(r)
	secure = r.TLS != nil
	if !o.ImplicitForwarders && peer.FromProxy(r, o.Forwarders) {
		if schemes := strings.Join(r.Header["X-Forwarded-Proto"], ","); schemes != "" {
			secure = strings.EqualFold(strings.TrimSpace(schemes[strings.LastIndexByte(schemes, ',')+1:]), "https")
		}
		if r.Header["X-Forwarded-For"] != nil {
			client, _ = peer.ForwardedFor(r, o.Forwarders)
		}
	}
	return client.Unmap(), secure
}
