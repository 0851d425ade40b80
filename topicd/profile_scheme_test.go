package topicd

import (
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	success  = Ydb.StatusIds_SUCCESS
	rejected = Ydb.StatusIds_BAD_REQUEST
)

func TestClusterLimits(t *testing.T) {
	const month = 31 * 24 * time.Hour
	for profile, beyond := range map[Profile]Ydb.StatusIds_StatusCode{"": success, Profile244: rejected, ProfileMain: rejected} {
		virtual(t, Options{Profile: profile}, func(t *testing.T, ts *testServer) {
			try := func(path string, speed int64, retention time.Duration, want Ydb.StatusIds_StatusCode) {
				t.Helper()
				wantStatus(t, want)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
					Path: path, PartitionWriteSpeedBytesPerSecond: speed, RetentionPeriod: durationpb.New(retention),
				}))
				wantStatus(t, want)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
					Path: "t", SetPartitionWriteSpeedBytesPerSecond: &speed, SetRetentionPeriod: durationpb.New(retention),
				}))
			}
			try("t", 50<<20, month, success)
			try("fast", 50<<20+1, month, beyond)
			try("long", 50<<20, month+time.Second, beyond)
		})
	}
}

func TestCreateExistingTopic(t *testing.T) {
	const exists = Ydb.StatusIds_ALREADY_EXISTS
	for _, c := range []struct {
		profile            Profile
		network, inProcess Ydb.StatusIds_StatusCode
	}{
		{"", success, exists},
		{ProfileNewest, success, success},
		{ProfileMain, success, success},
		{ProfileStrict, exists, exists},
	} {
		ts := start(t, Options{Profile: c.profile})
		ts.createTopic(t, "t", 2, "c")
		before := ts.describe(t, "t")
		again := &Ydb_Topic.CreateTopicRequest{Path: "t"}
		wantStatus(t, c.network)(ts.client.CreateTopic(t.Context(), again))
		wantStatus(t, c.inProcess)(ts.CreateTopic(t.Context(), again))
		if after := ts.describe(t, "t"); !proto.Equal(before, after) {
			t.Errorf("profile %q: the topic changed from %v to %v", c.profile, before, after)
		}
	}
}

func TestAlterOnlyStrategy(t *testing.T) {
	virtual(t, Options{}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1)
		want := ts.describe(t, "t").GetPartitioningSettings()
		want.AutoPartitioningSettings.Strategy = scaleUp
		wantStatus(t, success)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path: "t", AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{
				AlterAutoPartitioningSettings: &Ydb_Topic.AlterAutoPartitioningSettings{SetStrategy: new(scaleUp)},
			},
		}))
		if got := ts.describe(t, "t").GetPartitioningSettings(); !proto.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestRaiseMinimum(t *testing.T) {
	for profile, want := range map[Profile]string{"": "---AAAAA", ProfileNewest: "AA", ProfileMain: "---AAAAA"} {
		virtual(t, Options{Profile: profile}, func(t *testing.T, ts *testServer) {
			ts.createAuto(t, "t", scaleUp, 2, 0)
			w := ts.mustWriter(t, "t", "p", 1)
			raise := func(n int64, want Ydb.StatusIds_StatusCode) {
				t.Helper()
				wantStatus(t, want)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
					Path: "t", AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: &n},
				}))
			}
			raise(5, success)
			if profile != ProfileNewest {
				raise(maxPartitions, rejected)
				w.request(1, message(1, "x"))
				w.wantEnd(Ydb.StatusIds_OVERLOADED, "inactive")
			}
			got := ""
			for _, p := range ts.describe(t, "t").GetPartitions() {
				got += map[bool]string{true: "A", false: "-"}[p.GetActive()]
			}
			if got != want {
				t.Errorf("profile %q: the active partitions are %s, want %s", profile, got, want)
			}
		})
	}
}

func TestStoredMinimumDoesNotSplitWithOtherChanges(t *testing.T) {
	virtual(t, Options{}, func(t *testing.T, ts *testServer) {
		ts.rules.minimumSplits = false // as in release 0.6
		ts.createAuto(t, "t", scaleUp, 1, 0)
		wantStatus(t, success)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path: "t", AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: new(int64(4))},
		}))

		ts.rules.minimumSplits = true
		wantStatus(t, success)(ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{Path: "t", AddConsumers: []*Ydb_Topic.Consumer{{Name: "other"}}}))
		if n := len(ts.describe(t, "t").GetPartitions()); n != 1 {
			t.Errorf("the topic has %d partitions, want 1", n)
		}
	})
}

func TestAlterChangefeedSpeed(t *testing.T) {
	for profile, want := range map[Profile]Ydb.StatusIds_StatusCode{"": success, ProfileNewest: rejected, ProfileMain: success} {
		control := NewControl()
		virtual(t, Options{Profile: profile, Control: control}, func(t *testing.T, ts *testServer) {
			if err := control.CreateChangefeed("table/feed", 1); err != nil {
				t.Fatal(err)
			}
			for _, req := range []*Ydb_Topic.AlterTopicRequest{
				{SetPartitionWriteSpeedBytesPerSecond: new(int64(2 << 20))},
				{SetPartitionWriteBurstBytes: new(int64(1 << 20))},
				{SetRetentionStorageMb: new(int64(100))},
			} {
				req.Path = "table/feed"
				wantStatus(t, want)(ts.client.AlterTopic(t.Context(), req))
			}
		})
	}
}
