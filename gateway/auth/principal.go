package auth

import (
	"strings"

	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/sns"
)

// Principal is who makes a request. The zero Principal is nobody, and has no permission.
type Principal struct {
	kind principalKind
	key  sigv4.Identity // only of a keyHolder
}

type principalKind uint8

const (
	nobody principalKind = iota
	keyHolder
	anonymous
	operator
	server
)

// KeyHolder returns the client that has signed its request with an access key. The key and the policies restrict it.
func KeyHolder(key sigv4.Identity) Principal { return Principal{kind: keyHolder, key: key} }

// Anonymous returns a client of a server without access keys. Only the policies restrict it.
func Anonymous() Principal { return Principal{kind: anonymous} }

// Operator returns the user of the console or the admin API. It has every permission, so it can repair any policy.
func Operator() Principal { return Principal{kind: operator} }

// Server returns the gateway itself, while it applies its configuration. It has every permission.
func Server() Principal { return Principal{kind: server} }

// AccessKeyID returns the ID of a key holder's access key, or "" for another principal.
func (p Principal) AccessKeyID() string { return p.key.AccessKeyID }

// IsServer reports whether the principal is the gateway itself.
func (p Principal) IsServer() bool { return p.kind == server }

// NeedsNoKey reports whether the principal may use every action, queue and SNS topic without an access key. Policies
// may still restrict it.
func (p Principal) NeedsNoKey() bool { return p.kind == anonymous || p.isPrivileged() }

// isPrivileged reports whether the principal is exempt from policies.
func (p Principal) isPrivileged() bool { return p.kind == operator || p.kind == server }

// Allows reports whether the principal may call an action, such as SendMessage or sns:Publish, on the queue or SNS
// topic with exactly this name. It ignores policies.
func (p Principal) Allows(action, name string) bool {
	switch {
	case p.NeedsNoKey():
		return true
	case strings.HasPrefix(action, sns.ActionPrefix):
		return p.key.AllowsTopic(action, name)
	}
	return p.key.Allows(action, name)
}

// allowsAction reports whether the principal may call an action on any queue or SNS topic. It ignores policies.
func (p Principal) allowsAction(action string) bool {
	return p.NeedsNoKey() || p.key.AllowsAction(action)
}
