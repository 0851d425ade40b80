package ydb

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Coordination_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/internal/retry"
)

const (
	// An operation that exceeds a limit of the database still uses up its schema quota, so it is
	// retried rarely.
	firstLimitBackoff, lastLimitBackoff = 30 * time.Second, 5 * time.Minute
	// A serverless database grants one operation every 2 s, and one every 86 s once the daily
	// quota is spent.
	firstQuotaBackoff, lastQuotaBackoff = 2 * time.Second, 90 * time.Second
	// maxSchemaWait bounds how long a call waits for a quota backoff to end.
	maxSchemaWait = 10 * time.Second
)

// ErrBackoff marks the error of a schema operation that was not sent. The error also wraps the
// server's response that started the backoff.
var ErrBackoff = errors.New("backing off")

// schemaLimiter is the rate limiter for all schema operations of a connection. It does not delay
// anything until the server reports a limit or a spent quota; then it sends one operation per
// backoff period until one succeeds. See docs/adr/0036-back-off-schema-operations-after-a-limit-or-a-spent-quota.md.
type schemaLimiter struct {
	grpc.ClientConnInterface

	mu sync.Mutex
	// limit is the backoff after a database limit was reached. It applies only to requests that create at
	// least limitSize partitions, so that one oversized request does not block small ones.
	limit     rejection
	limitSize int64
	// These are the backoffs after the quota of schema operations was spent. Drop requests have a separate backoff,
	// because they free room in a full database.
	quota, dropQuota rejection
}

type schemaOperation struct {
	creates, drops bool
	size           int64 // partitions that the call creates; a directory counts as one
}

func classify(method string, request any) (op schemaOperation, ok bool) {
	switch method {
	case Ydb_Topic_V1.TopicService_CreateTopic_FullMethodName:
		req, _ := request.(*Ydb_Topic.CreateTopicRequest)
		return schemaOperation{creates: true, size: max(1, req.GetPartitioningSettings().GetMinActivePartitions())}, true
	case Ydb_Scheme_V1.SchemeService_MakeDirectory_FullMethodName, Ydb_Coordination_V1.CoordinationService_CreateNode_FullMethodName:
		return schemaOperation{creates: true, size: 1}, true
	case Ydb_Topic_V1.TopicService_AlterTopic_FullMethodName:
		req, _ := request.(*Ydb_Topic.AlterTopicRequest)
		return schemaOperation{drops: partOfDrop(req)}, true
	case Ydb_Topic_V1.TopicService_DropTopic_FullMethodName, Ydb_Scheme_V1.SchemeService_RemoveDirectory_FullMethodName,
		Ydb_Coordination_V1.CoordinationService_DropNode_FullMethodName:
		return schemaOperation{drops: true}, true
	}
	return schemaOperation{}, false
}

// partOfDrop reports whether an AlterTopic request is part of deleting a consumer or a topic. The gateway sets
// read_from before it drops a topic. An operator's rare move of a reader looks the same.
func partOfDrop(req *Ydb_Topic.AlterTopicRequest) bool {
	stamps := slices.ContainsFunc(req.GetAlterConsumers(), func(c *Ydb_Topic.AlterConsumer) bool {
		return c.GetSetReadFrom() != nil && c.GetSetReadFrom().GetSeconds() != queueReadFrom
	})
	return stamps || len(req.GetDropConsumers()) > 0
}

func (l *schemaLimiter) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	op, ok := classify(method, args)
	if !ok {
		return l.ClientConnInterface.Invoke(ctx, method, args, reply, opts...)
	}
	if err := l.wait(ctx, op); err != nil {
		return err
	}
	sent := time.Now()
	if err := l.ClientConnInterface.Invoke(ctx, method, args, reply, opts...); err != nil {
		return err
	}
	if response, ok := reply.(interface {
		GetOperation() *Ydb_Operations.Operation
	}); ok {
		l.observe(op, sent, Operation(response.GetOperation(), nil, nil))
	}
	return nil
}

// wait returns nil when the operation may be sent. It fails at once during the backoff for a database limit, or if the
// backoff for the schema quota outlasts maxSchemaWait or the caller's deadline.
func (l *schemaLimiter) wait(ctx context.Context, op schemaOperation) error {
	latest := time.Now().Add(maxSchemaWait)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(latest) {
		latest = deadline
	}
	for {
		until, cause := l.admit(op)
		if cause == nil {
			return nil
		}
		if OverLimit(cause) || !until.Before(latest) || !retry.Wait(ctx, time.Until(until), nil) {
			return fmt.Errorf("%w after %w", ErrBackoff, cause)
		}
	}
}

// admit returns a nil cause if the operation may be sent now. Otherwise it returns when the backoff ends, and the
// error that started the backoff.
func (l *schemaLimiter) admit(op schemaOperation) (until time.Time, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	quota := l.quotaOf(op)
	if op.creates && op.size >= l.limitSize && l.limit.active(now) {
		return l.limit.until, l.limit.cause
	}
	if quota.active(now) {
		return quota.until, quota.cause
	}
	quota.probe(now)
	return time.Time{}, nil
}

func (l *schemaLimiter) quotaOf(op schemaOperation) *rejection {
	if op.drops {
		return &l.dropQuota
	}
	return &l.quota
}

// observe records the server's response to an operation.
func (l *schemaLimiter) observe(op schemaOperation, sent time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if OverSchemaQuota(err) {
		l.quotaOf(op).reject(sent, err, retry.Backoff{First: firstQuotaBackoff, Last: lastQuotaBackoff})
		return
	}
	if quota := l.quotaOf(op); sent.After(quota.rejected) {
		*quota = rejection{}
	}
	if !op.creates || !OverLimit(err) {
		return
	}
	// A successful create must not reset this backoff. A queue needs two topics, so in a database with room for just
	// one, every failing CreateQueue would begin with a success.
	now := time.Now()
	if now.Sub(l.limit.rejected) > 2*lastLimitBackoff {
		l.limit = rejection{}
	}
	if !l.limit.active(now) || op.size < l.limitSize {
		l.limitSize = op.size
	}
	l.limit.reject(sent, err, retry.Backoff{First: firstLimitBackoff, Last: lastLimitBackoff})
}

// ResumeCreates ends the backoff that began when the database reached its limit of paths, shards or partitions. Call
// it when paths were freed.
func (c *Conn) ResumeCreates() {
	c.limiter.mu.Lock()
	defer c.limiter.mu.Unlock()
	c.limiter.limit = rejection{}
}

// rejection holds the server's last rejection of an operation, and the backoff that follows it. The zero value means
// no backoff.
type rejection struct {
	cause    error
	rejected time.Time
	failures int
	period   time.Duration
	until    time.Time
}

func (b *rejection) active(now time.Time) bool { return now.Before(b.until) }

// probe lets one operation through and makes the others wait until it succeeds or another backoff
// period has passed.
func (b *rejection) probe(now time.Time) { b.until = now.Add(b.period) }

// reject starts the next, longer backoff period. Operations that were in flight together count once.
func (b *rejection) reject(sent time.Time, cause error, pauses retry.Backoff) {
	if b.cause != nil && !sent.After(b.rejected) {
		return
	}
	b.cause = cause
	b.rejected = time.Now()
	b.period = pauses.Whole(b.failures)
	b.until = b.rejected.Add(b.period)
	b.failures++
}
