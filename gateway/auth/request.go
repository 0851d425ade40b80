package auth

import (
	"net/http"
	"time"

	"sqsgate/gateway/api"
)

// Request is what access control knows of an SQS or SNS request. A Request that is nil or has no Caller has no
// permission.
type Request struct {
	HTTP   *http.Request // nil if the server itself or the admin API makes the request
	Start  time.Time
	Action string // "" if the action is unknown
	Change any    // the decoded parameters of an action that changes the catalog

	Caller Principal
	Use    *KeyUse // usage of the caller's access key; nil if it has no limits

	// PolicyDenial receives the reason of the first denial by a policy, for the audit log.
	PolicyDenial string

	SNS bool // the request is for SNS

	// provisionalQueue is the queue for which the request has only a provisional authorization, or "". See provisional.go.
	provisionalQueue string
}

var errNobody = api.Errorf(api.AccessDenied, "The request has no principal.")

// principal returns the caller, which is nobody if c is nil.
func (c *Request) principal() Principal {
	if c == nil {
		return Principal{}
	}
	return c.Caller
}

func (c *Request) isFromNobody() bool { return c.principal().kind == nobody }

// May reports whether the caller's access key allows the request's action on the named queue, or on the named SNS topic
// if the action is one of SNS. It ignores policies.
func (c *Request) May(name string) bool {
	return !c.isFromNobody() && c.Caller.Allows(c.Action, name)
}

// Sender returns the SenderId of the caller's messages. An empty string means the account.
func (c *Request) Sender() string { return c.principal().key.Principal }
