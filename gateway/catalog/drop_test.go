package catalog

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog/internal/replica"
)

// overdue is the context of a process that has stalled. Its deadline has passed, but its timer has not fired.
type overdue struct{ context.Context }

func (overdue) Deadline() (time.Time, bool) { return time.Unix(1, 0), true }

// The drop has no deleter, so any request to the server fails the test.
func TestDropEndsAtItsDeadlineAfterAStall(t *testing.T) {
	d := drop{e: replica.Entry{Queue: Queue{Consumer: "c"}}}
	described := &Ydb_Topic.DescribeTopicResult{Consumers: []*Ydb_Topic.Consumer{{Name: "c"}}}

	if err := d.decide(overdue{t.Context()}, described, true); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want DeadlineExceeded", err)
	}
}
