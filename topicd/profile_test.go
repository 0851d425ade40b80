package topicd

import (
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/internal/testing/testsize"
)

func TestUnknownProfile(t *testing.T) {
	_, err := New(Options{FS: vfs.NewMem(), Profile: "23.1"})
	if err == nil || !strings.Contains(err.Error(), `profile "23.1" is not one of 24.4, 25.1, 25.3, 26.1, cloud, main, serverless, strict`) {
		t.Errorf("got %v", err)
	}
}

// Each profile rejects certain settings in CreateTopic and AlterTopic. Sources: schema/validation.cpp
// ValidateConfig for the allowed values, schema/common.cpp AddConsumer for important consumers.
func TestProfileLimits(t *testing.T) {
	testsize.Slow(t)
	type create = Ydb_Topic.CreateTopicRequest
	speed := func(n int64) *create {
		return &create{PartitionWriteSpeedBytesPerSecond: n, PartitionWriteBurstBytes: n}
	}
	kept := func(d time.Duration, mb int64) *create {
		return &create{RetentionPeriod: durationpb.New(d), RetentionStorageMb: mb}
	}
	important := &create{Consumers: []*Ydb_Topic.Consumer{{Name: "c", Important: true}}}
	const day = 24 * time.Hour
	lists := []Profile{ProfileCloud, ProfileServerless, ProfileStrict}
	for name, tc := range map[string]struct {
		req      *create
		rejected []Profile
		text     string
	}{
		"defaults":         {&create{}, nil, ""},
		"128 KiB/s":        {speed(128 << 10), nil, ""},
		"512 KiB/s":        {speed(512 << 10), nil, ""},
		"1 MiB/s":          {speed(1 << 20), nil, ""},
		"10 MiB/s":         {speed(10 << 20), lists, "must have values from set {131072,524288,1048576}, got 10485760"},
		"1 MB/s":           {speed(1_000_000), lists, "must have values from set"},
		"a day":            {kept(day, 0), nil, ""},
		"two days":         {kept(2*day, 0), lists, "must fit one of"},
		"a week and 50 GB": {kept(7*day, 50<<10), nil, ""},
		"a week and 1 GB":  {kept(7*day, 1<<10), lists, "must fit one of"},
		"eight days":       {kept(8*day, 50<<10), lists, "must fit one of"},
		"important":        {important, []Profile{ProfileStrict}, "important flag is forbidden for consumer c"},
	} {
		for _, profile := range Profiles() {
			t.Run(name+"/"+string(profile), func(t *testing.T) {
				ts := start(t, Options{Profile: profile})
				tc.req.Path = "t"
				res, err := ts.client.CreateTopic(t.Context(), tc.req)
				want := Ydb.StatusIds_SUCCESS
				for _, p := range tc.rejected {
					if p == profile {
						want = Ydb.StatusIds_BAD_REQUEST
					}
				}
				op := wantStatus(t, want)(res, err)
				if want != Ydb.StatusIds_SUCCESS && !strings.Contains(op.GetIssues()[0].GetMessage(), tc.text) {
					t.Errorf("issues %v", op.GetIssues())
				}
				if tc.req.GetPartitionWriteSpeedBytesPerSecond() == 0 {
					return
				}
				ts.createTopic(t, "u", 1)
				alter, err := ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
					Path: "u", SetPartitionWriteSpeedBytesPerSecond: &tc.req.PartitionWriteSpeedBytesPerSecond,
					SetPartitionWriteBurstBytes: &tc.req.PartitionWriteBurstBytes,
				})
				wantStatus(t, want)(alter, err)
			})
		}
	}
}

// Older profiles lack availability_period (25.4 and later), consumer types and message_deduplication_id (26.1).
func TestProfileKnows(t *testing.T) {
	for profile, knows := range map[Profile]struct{ availability, types, ids bool }{
		ProfileNewest: {true, true, true},
		Profile253:    {},
		ProfileCloud:  {true, false, false},
		Profile251:    {},
		Profile244:    {},
		ProfileStrict: {},
	} {
		t.Run(string(profile), func(t *testing.T) {
			ts := start(t, Options{Profile: profile})
			res, err := ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
				Path: "t", Consumers: []*Ydb_Topic.Consumer{{Name: "a", AvailabilityPeriod: durationpb.New(time.Hour)}, {Name: "b"}},
			})
			wantStatus(t, Ydb.StatusIds_SUCCESS)(res, err)
			alter, err := ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
				Path: "t", AlterConsumers: []*Ydb_Topic.AlterConsumer{{
					Name:                     "b",
					AvailabilityPeriodAction: &Ydb_Topic.AlterConsumer_SetAvailabilityPeriod{SetAvailabilityPeriod: durationpb.New(time.Hour)},
				}},
			})
			wantStatus(t, Ydb.StatusIds_SUCCESS)(alter, err)
			consumers := append(ts.describe(t, "t").GetConsumers(), ts.describeConsumer(t, "t", "a").GetConsumer())
			for _, c := range consumers {
				if got := c.GetAvailabilityPeriod() != nil; got != knows.availability {
					t.Errorf("consumer %s has an availability period: %v", c.GetName(), got)
				}
				if got := string(c.ProtoReflect().GetUnknown()) == "\x4a\x00"; got != knows.types {
					t.Errorf("consumer %s is described with its type: %v", c.GetName(), got)
				}
			}
			w := ts.mustWriter(t, "t", "p", 0)
			if !w.writeID(1, "a") || w.writeID(2, "a") == knows.ids {
				t.Errorf("duplicates are skipped: %v, want %v", !knows.ids, knows.ids)
			}
		})
	}
}

// With PartitionReadQuotaIsTwiceWriteQuota (read_quoter.cpp GetConsumerReadSpeed) each
// consumer of a partition reads at twice the write speed, and all readers without one
// share one such quota.
func TestProfileReadQuota(t *testing.T) {
	testsize.Slow(t)
	for _, profile := range []Profile{ProfileCloud, ProfileNewest} {
		virtual(t, Options{Profile: profile, BlobBytes: 1 << 20}, func(t *testing.T, ts *testServer) {
			res, err := ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
				Path: "t", PartitionWriteSpeedBytesPerSecond: 1 << 20, Consumers: []*Ydb_Topic.Consumer{{Name: "c"}},
			})
			wantStatus(t, Ydb.StatusIds_SUCCESS)(res, err)
			w := ts.mustWriter(t, "t", "p", 0)
			const n = 20 // MiB: ten seconds, less one of burst and what the last response overdraws
			for i := range n {
				w.request(1, message(int64(i+1), strings.Repeat("x", 1<<20)))
				w.acks()
			}
			took := func(readers ...*reader) time.Duration {
				begin := time.Now()
				for _, r := range readers {
					r.accept(0)
				}
				repay := int64(1)
				for range n {
					var size int64
					for _, r := range readers {
						r.credit(repay)
						_, size = r.recvData(t)
					}
					repay = size
				}
				return time.Since(begin).Round(time.Second)
			}
			direct := func() *reader {
				r, _ := ts.openReader(t, &readInit{TopicsReadSettings: []*topicToRead{{Path: "t", PartitionIds: []int64{0}}}})
				return r
			}
			want := [2]time.Duration{}
			if profile == ProfileCloud {
				want = [2]time.Duration{7 * time.Second, 17 * time.Second}
			}
			one := took(ts.mustReader(t, "t", "c"))
			two := took(direct(), direct())
			for i, got := range []time.Duration{one, two} {
				if got < want[i]-2*time.Second || got > want[i]+2*time.Second {
					t.Errorf("%s: reading took %v, want about %v", profile, got, want[i])
				}
			}
		})
	}
}
