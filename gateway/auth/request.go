package auth

import (
	"net/http"
	"time"

	"sqsgate/gateway/auth/sigv4"
)

// Request is what access control knows of an SQS or SNS request. A nil Request stands for the gateway itself, which
// has every permission.
type Request struct {
	HTTP   *http.Request
	Start  time.Time
	Action string // "" if the action is unknown
	Change any    // the decoded parameters of an action that changes the catalog

	Caller *sigv4.Identity // nil without authentication
	Use    *KeyUse         // usage of the caller's access key; nil if it has no limits

	// Unseen names the queue for which the action itself catches up with the catalog; see [Guard.DeferCatchUp].
	Unseen string
	// PolicyDenial receives the reason of the first denial by a policy, for the audit log.
	PolicyDenial string

	SNS    bool // the request is for SNS
	Public bool // the request arrived on the SQS port
}

// May reports whether the caller's access key allows the request's action on the named queue. It ignores policies.
func (c *Request) May(name string) bool {
	return c.Caller == nil || c.Caller.Allows(c.Action, name)
}

// Sender returns the SenderId of the caller's messages. An empty string means the account.
func (c *Request) Sender() string {
	if c.Caller == nil {
		return ""
	}
	return c.Caller.Principal
}

// MayTopic reports whether the caller may use a topic with this action.
func (c *Request) MayTopic(name string) bool {
	return c.Caller == nil || c.Caller.AllowsTopic(c.Action, name)
}
