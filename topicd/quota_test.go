package topicd

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// Above the write speed, acks are delayed and report the quota wait. Nothing is rejected.
func TestWriteQuota(t *testing.T) {
	for _, enforce := range []bool{true, false} {
		virtual(t, Options{EnforceQuota: enforce}, func(t *testing.T, ts *testServer) {
			res, err := ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
				Path: "t", PartitionWriteSpeedBytesPerSecond: 100_000, PartitionWriteBurstBytes: 200_000,
			})
			wantStatus(t, Ydb.StatusIds_SUCCESS)(res, err)
			w := ts.mustWriter(t, "t", "p", 0)
			begin := time.Now()
			var waited time.Duration
			for i := range 12 {
				w.request(1, message(int64(i+1), strings.Repeat("x", 100_000)))
				waited += w.recv().GetWriteResponse().GetWriteStatistics().GetPartitionQuotaWaitTime().AsDuration()
			}
			// Of the 1.2 MB, 200 kB are burst, and the last request is sent once the quota has covered the
			// earlier ones.
			took := time.Since(begin)
			if !enforce {
				if waited != 0 {
					t.Errorf("waited %v without a quota", waited)
				}
				return
			}
			if took < 8*time.Second || took > 11*time.Second || waited < 8*time.Second {
				t.Errorf("1.2 MB took %v and said %v, want about 9 s", took, waited)
			}
		})
	}
}

// The bytes that a consumer has read are counted.
func TestBytesRead(t *testing.T) {
	ts := start(t, Options{})
	ts.createTopic(t, "t", 1, "c", "d")
	ts.fill(t, "t", 0, 10)
	r := ts.mustReader(t, "t", "c")
	r.accept(0)
	r.credit(1 << 20)
	r.take(10)
	d := ts.describeConsumer(t, "t", "c")
	sum, part := d.GetConsumer().GetConsumerStats().GetBytesRead(), d.GetPartitions()[0].GetPartitionConsumerStats().GetBytesRead()
	if sum.GetPerMinute() < 10 || part.GetPerDay() != sum.GetPerDay() {
		t.Errorf("read %v, of the partition %v", sum, part)
	}
	if other := ts.describeConsumer(t, "t", "d").GetConsumer().GetConsumerStats().GetBytesRead(); other.GetPerDay() != 0 {
		t.Errorf("a consumer that has not read shows %v", other)
	}
}

func TestDeduplicationIDQuota(t *testing.T) {
	// Of four requests with 1,000 IDs each, one overdraws the quota. The burst is a second's worth.
	for profile, want := range map[Profile]time.Duration{"": 0, Profile253: 0, ProfileNewest: 2 * time.Second, ProfileMain: 5 * time.Second} {
		virtual(t, Options{Profile: profile, EnforceQuota: true}, func(t *testing.T, ts *testServer) {
			ts.createTopic(t, "t", 1)
			w := ts.mustWriter(t, "t", "p", 0)
			begin := time.Now()
			for request := range int64(4) {
				var msgs []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData
				for i := range int64(1000) {
					m := message(request*1000+i+1, "x")
					m.MetadataItems = []*Ydb_Topic.MetadataItem{{Key: dedupKey, Value: strconv.AppendInt(nil, m.GetSeqNo(), 10)}}
					msgs = append(msgs, m)
				}
				w.request(1, msgs...)
				w.acks()
			}
			if got := time.Since(begin).Round(time.Second); got != want {
				t.Errorf("profile %q: 4,000 IDs took %v, want %v", profile, got, want)
			}
		})
	}
}

func TestOpeningWaitsBehindThrottledWrites(t *testing.T) {
	for profile, want := range map[Profile]time.Duration{"": 0, ProfileNewest: 7 * time.Second} {
		virtual(t, Options{Profile: profile, EnforceQuota: true}, func(t *testing.T, ts *testServer) {
			wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
				Path: "t", PartitionWriteSpeedBytesPerSecond: 10_000,
			}))
			begin := time.Now()
			w := ts.mustWriter(t, "t", "p", 0)
			w.write(1, strings.Repeat("x", 80_000))
			ts.mustWriter(t, "t", "early", 0)
			if got := time.Since(begin).Round(time.Second); got != 0 {
				t.Errorf("profile %q: the opening took %v although no write was waiting", profile, got)
			}
			w.request(1, message(2, "x"))
			synctest.Wait()
			ts.mustWriter(t, "t", "late", 0)
			if got := time.Since(begin).Round(time.Second); got != want {
				t.Errorf("profile %q: the opening took %v, want %v", profile, got, want)
			}
		})
	}
}
