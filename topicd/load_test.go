package topicd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// Without the write quota, twenty times the write speed is not delayed and splits a partition no sooner than the
// write speed itself: after half of the ten-second window, less the burst.
func TestSplitWithoutWriteQuota(t *testing.T) {
	virtual(t, Options{}, func(t *testing.T, ts *testServer) {
		ts.createAuto(t, "t", scaleUp, 1, 0)
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path: "t", SetPartitionWriteSpeedBytesPerSecond: new(int64(1000)), SetPartitionWriteBurstBytes: new(int64(1000)),
		}))
		writers := []*writer{ts.mustWriter(t, "t", "a", 0), ts.mustWriter(t, "t", "b", 0)}
		begin := time.Now()
		for i := int64(1); i < 1000 && len(ts.describe(t, "t").GetPartitions()) == 1; i++ {
			pass(10 * time.Millisecond)
			writers[i%2].write(i, strings.Repeat("x", 200))
			synctest.Wait()
		}
		if took := time.Since(begin); took < 3500*time.Millisecond || took > 4500*time.Millisecond {
			t.Errorf("the partition split after %v, want about 4s", took)
		}
	})
}

// Small messages reach the write quota mostly with their overhead. If only their data counted, a throttled
// partition would never split.
func TestSmallMessagesAtTheQuotaSplit(t *testing.T) {
	virtual(t, Options{EnforceQuota: true}, func(t *testing.T, ts *testServer) {
		ts.createAuto(t, "t", scaleUp, 1, 0)
		writers := []*writer{ts.mustWriter(t, "t", "a", 0), ts.mustWriter(t, "t", "b", 0)}
		begin := time.Now()
		for i := int64(1); i < 100 && len(ts.describe(t, "t").GetPartitions()) == 1; i++ {
			writers[i%2].write(i, "x")
			synctest.Wait()
		}
		if took := time.Since(begin); took < 3*time.Second || took > 6*time.Second {
			t.Errorf("the partition split after %v, want half of the ten-second window, less the burst", took)
		}
	})
}
