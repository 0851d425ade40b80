package handler

import (
	"context"
	"log/slog"
	"time"

	"sqsgate/gateway/auth"
	"sqsgate/gateway/broker"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/pending"
	"sqsgate/gateway/request"
	"sqsgate/gateway/sns/topics"
	"sqsgate/internal/tracing"
)

// Options configures a Handler. All fields but Tracer are required.
type Options struct {
	Broker  *broker.Broker
	Catalog *catalog.Catalog
	Guard   *auth.Guard
	Pending *pending.Table
	// LookupQueue returns a queue to which a subscription delivers. It may create the queue on an existing YDB topic, by
	// the rules of SQS's CreateQueue.
	LookupQueue func(ctx context.Context, c *request.Call, queue string) (*broker.Queue, error)

	// RequestTimeout is the time that the server allows a request.
	RequestTimeout time.Duration
	// Tracer records the waits of a request; nil turns tracing off.
	Tracer *tracing.Tracer
	Logger *slog.Logger
}

// Handler serves the SNS actions. It is safe for concurrent use.
type Handler struct {
	opts    Options
	broker  *broker.Broker
	topics  *topics.Service
	guard   *auth.Guard
	pending *pending.Table
}

// New returns a Handler.
func New(o Options) *Handler {
	return &Handler{opts: o, broker: o.Broker, topics: o.Broker.Topics, guard: o.Guard, pending: o.Pending}
}
