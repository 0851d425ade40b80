package ydb_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// The first description is in flight when twenty callers arrive. The first of those leads the second description.
func TestCallersShareDescriptions(t *testing.T) {
	const callers = 20
	slow := topicd.Fault{Delay: 100 * time.Millisecond}
	denied := topicd.Fault{Delay: slow.Delay, Status: Ydb.StatusIds_UNAUTHORIZED}

	for name, c := range map[string]struct {
		second, later topicd.Fault
		cancelLeader  bool
		wantFailures  int64
		maxCalls      int64
	}{
		"success":             {second: slow, later: slow, maxCalls: 2},
		"the leader leaves":   {second: slow, later: slow, cancelLeader: true, wantFailures: 1, maxCalls: 4},
		"one failure":         {second: denied, later: slow, wantFailures: 1, maxCalls: 4},
		"a lasting failure":   {second: denied, later: denied, wantFailures: callers, maxCalls: 4},
		"a call that hangs":   {second: topicd.Fault{Drop: true}, later: slow, wantFailures: 1, maxCalls: 4},
		"a very slow cluster": {second: topicd.Fault{Delay: 4 * time.Second}, later: topicd.Fault{Delay: 4 * time.Second}, maxCalls: 4},
	} {
		t.Run(name, func(t *testing.T) {
			withTopic(t, func(t *testing.T, f *fixture) {
				var calls, failures atomic.Int64
				f.control.Intercept(func(p topicd.Passing) topicd.Fault {
					if p.Method != "DescribeTopic" || p.Direction == topicd.FromClient {
						return topicd.Fault{}
					}
					return []topicd.Fault{slow, c.second, c.later}[min(calls.Add(1)-1, 2)]
				})

				var shared ydb.SharedDescribes
				var running sync.WaitGroup
				describe := func(ctx context.Context, wantEnd int64) {
					running.Go(func() {
						d, err := shared.Describe(ctx, f.conn.Topics(), ydb.DescribeRequest{Path: topic, Stats: true})
						if err != nil {
							failures.Add(1)
						} else if end := d.Partitions[0].End; end != wantEnd {
							t.Errorf("the partition ends at %d, want %d", end, wantEnd)
						}
					})
					synctest.Wait()
				}

				describe(t.Context(), 3)
				f.write()

				leader, cancel := context.WithCancel(t.Context())
				defer cancel()
				describe(leader, 4)
				for range callers - 1 {
					describe(t.Context(), 4)
				}
				if c.cancelLeader {
					time.AfterFunc(slow.Delay*3/2, cancel)
				}

				running.Wait()
				if calls.Load() > c.maxCalls || failures.Load() != c.wantFailures {
					t.Errorf("%d calls and %d failures, want at most %d and %d", calls.Load(), failures.Load(), c.maxCalls, c.wantFailures)
				}
			})
		})
	}
}
