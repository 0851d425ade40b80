package catalog

import (
	"context"
	"errors"
	"fmt"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// YDB alters a topic by reading its configuration and replacing it, on condition that it has not
// changed in between. Of concurrent alters one wins. The others get OVERLOADED while it runs, and
// PRECONDITION_FAILED once it has finished. So a gateway sends one alter per topic at a time, and
// retries those that lose to another gateway or application.

// maxAlterAttempts bounds the PRECONDITION_FAILED responses to one change. Each counts against the
// database's quota of schema operations.
const maxAlterAttempts = 10

// staleAttempts bounds the descriptions of awaitAlter. Their backoff adds up to at most 0.3 s.
const staleAttempts = 5

// conflictError is an alter that may have lost a race. It does not unwrap to the server's status,
// so that it is not taken for a rejection.
type conflictError struct{ cause error }

func (e conflictError) Error() string { return e.cause.Error() }

// final returns the error for the caller after the last attempt.
func (e conflictError) final() error {
	if ydb.Conflict(e.cause) {
		return unavailable(e)
	}
	return e.cause
}

// change alters the topic with the request that plan derives from its current description, which is
// nil if the topic does not exist. Every attempt describes the topic again. A nil request changes
// nothing. plan runs under the topic's lock, so it must not alter the topic itself.
func (s server) change(ctx context.Context, topic string, plan func(*Ydb_Topic.DescribeTopicResult) (*Ydb_Topic.AlterTopicRequest, error)) error {
	return withRetry(ctx, func() error {
		return s.exclusively(ctx, topic, func() error {
			t, err := s.describe(ctx, topic)
			if err != nil {
				return err
			}
			req, err := plan(t)
			if req == nil || err != nil {
				return err
			}
			return s.sendAlter(ctx, req)
		})
	})
}

// alter sends a request that does not depend on the topic's current settings, with retries.
func (s server) alter(ctx context.Context, req *Ydb_Topic.AlterTopicRequest) error {
	return withRetry(ctx, func() error { return s.alterOnce(ctx, req) })
}

// alterOnce sends one request. The caller retries with withRetry.
func (s server) alterOnce(ctx context.Context, req *Ydb_Topic.AlterTopicRequest) error {
	return s.exclusively(ctx, req.GetPath(), func() error { return s.sendAlter(ctx, req) })
}

// awaitAlter describes the topic until shows reports that it has a change that the server has just accepted.
// The first descriptions after an alter may be stale. awaitAlter returns false if none had the change.
func (s server) awaitAlter(ctx context.Context, topic string, shows func(*Ydb_Topic.DescribeTopicResult) bool) (bool, error) {
	for n := range staleAttempts {
		if n > 0 && !backoff(ctx, n-1) {
			return false, unavailable(ctx.Err())
		}
		t, err := s.describe(ctx, topic)
		if t == nil || err != nil {
			return false, err
		}
		if shows(t) {
			return true, nil
		}
	}
	return false, nil
}

// exclusively runs f while no other alter of this gateway is in flight for the topic.
func (s server) exclusively(ctx context.Context, topic string, f func() error) error {
	unlock, err := s.alters.lock(ctx, topic)
	if err != nil {
		return unavailable(err)
	}
	defer unlock()
	return f()
}

func (s server) sendAlter(ctx context.Context, req *Ydb_Topic.AlterTopicRequest) error {
	resp, err := s.topics.AlterTopic(ctx, req)
	if err = ydb.Operation(resp.GetOperation(), err, nil); err == nil {
		return nil
	}
	err = fmt.Errorf("altering topic %s: %w", req.GetPath(), err)
	if ydb.Is(err, Ydb.StatusIds_PRECONDITION_FAILED) && !ydb.OverLimit(err) {
		return conflictError{err}
	}
	return err
}

func (m topicMaker) Alter(ctx context.Context, req *Ydb_Topic.AlterTopicRequest) error {
	return m.alter(ctx, req)
}

// retryChanging turns the error for a concurrently altered topic into ErrUnavailable.
func retryChanging(err error) error {
	if errors.Is(err, ydb.ErrChanging) {
		return unavailable(err)
	}
	return err
}
