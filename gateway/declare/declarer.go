package declare

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"sqsgate/gateway/auth"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/pending"
	"sqsgate/gateway/sns/handler"
	"sqsgate/internal/audit"
)

// Options configures a Declarer. All fields but Queues and Audit are required.
type Options struct {
	// Queues lists the queues that the caller is about to pass to DeclareAll; see [Declarer.PolicyPending].
	Queues []Queue

	Broker   *broker.Broker
	Catalog  *catalog.Catalog
	Policies *auth.Policies
	// Pending receives the progress of DeclareAll.
	Pending *pending.Table
	// SNS checks and creates subscriptions.
	SNS *handler.Handler
	// SetAttributes validates and stores attributes of a queue by the rules of SetQueueAttributes, with every permission.
	SetAttributes func(ctx context.Context, q *broker.Queue, attributes map[string]string) error

	// RequestTimeout bounds the work on one declaration, and each change.
	RequestTimeout time.Duration
	// Audit receives the changes; nil discards them.
	Audit  *audit.Log
	Logger *slog.Logger
}

// Declarer applies declarations for one gateway. It is safe for concurrent use.
type Declarer struct {
	opts    Options
	broker  *broker.Broker
	pending *pending.Table
	// guarded holds the queues from Options.Queues that can affect an SNS delivery's access, by name. The map is immutable.
	guarded map[string]*Queue
	denials periodDenials
	// overQuota means that the database has a quota of schema operations, and the declarations have once spent it.
	overQuota atomic.Bool
}

// New returns a Declarer. It applies nothing yet.
func New(o Options) *Declarer {
	return &Declarer{opts: o, broker: o.Broker, pending: o.Pending, guarded: guardedQueues(o.Queues, o.Policies)}
}
