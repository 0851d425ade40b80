package topicd

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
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
			testcheck.Sleep(10 * time.Millisecond)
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

func TestSplitsOfEachVersion(t *testing.T) {
	for _, c := range []struct {
		profile   Profile
		producers []string
		want      string
	}{
		{Profile244, []string{"a", "b"}, "middle"},
		{Profile251, []string{"a", "b"}, "middle"},
		{Profile253, []string{"a", "b"}, "balanced"},
		{Profile244, []string{""}, "none"},
		{Profile251, []string{""}, "middle"},
		{Profile253, []string{""}, "middle"},
		{ProfileMain, []string{""}, "middle"},
		{ProfileMain, []string{"a"}, "none"},
	} {
		t.Run(fmt.Sprint(c.profile, c.producers), func(t *testing.T) {
			virtual(t, Options{Profile: c.profile, EnforceQuota: true}, func(t *testing.T, ts *testServer) {
				ts.createAuto(t, "t", scaleUp, 1, 2)
				topic, err := ts.findTopic(t.Context(), "t")
				if err != nil {
					t.Fatal(err)
				}
				var writers []*writer
				for _, producer := range c.producers {
					writers = append(writers, ts.mustWriter(t, "t", producer, 0))
				}

				for i := 1; i < 100 && len(topic.partitions()) == 1; i++ {
					writers[i%len(writers)].write(int64(i), strings.Repeat("x", 50))
					synctest.Wait()
				}

				got := "balanced"
				switch partitions := topic.config.Load().Partitions; {
				case len(partitions) == 1:
					got = "none"
				case bytes.Equal(partitions[1].To, middleOf(nil, nil)):
					got = "middle"
				}
				if got != c.want {
					t.Errorf("the split is %s, want %s", got, c.want)
				}
			})
		})
	}
}

func TestAlterMaximumToZero(t *testing.T) {
	for profile, want := range map[Profile]int64{"": 0, ProfileNewest: 5, ProfileMain: 2} {
		virtual(t, Options{Profile: profile}, func(t *testing.T, ts *testServer) {
			ts.createAuto(t, "t", scaleUp, 2, 5)
			status := success
			if profile == ProfileNewest {
				status = Ydb.StatusIds_BAD_REQUEST
			}
			wantStatus(t, status)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
				Path: "t", AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMaxActivePartitions: new(int64(0))},
			}))

			if got := ts.describe(t, "t").GetPartitioningSettings().GetMaxActivePartitions(); got != want {
				t.Errorf("under %s the maximum is %d, want %d", profile, got, want)
			}
		})
	}
}
