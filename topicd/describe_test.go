package topicd

import (
	"bytes"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/internal/testing/testcheck"
)

// imitatesStable reports whether a profile has the descriptions of YDB's stable releases.
func imitatesStable(profile Profile) bool { return profile != "" && profile != ProfileMain }

func (ts *testServer) describePartition(t *testing.T, id int64) *Ydb_Topic.DescribeTopicResult_PartitionInfo {
	t.Helper()
	op := wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.DescribePartition(t.Context(), &Ydb_Topic.DescribePartitionRequest{Path: "t", PartitionId: id, IncludeStats: true}))
	out := new(Ydb_Topic.DescribePartitionResult)
	if err := op.GetResult().UnmarshalTo(out); err != nil {
		t.Fatal(err)
	}
	return out.GetPartition()
}

// describedPartition is a partition in the result of any describe call.
type describedPartition interface {
	GetPartitionId() int64
	GetActive() bool
	GetParentPartitionIds() []int64
	GetChildPartitionIds() []int64
	GetPartitionStats() *Ydb_Topic.PartitionStats
}

// listed returns the IDs of the partitions, each followed by "?" if it has no statistics.
func listed[P describedPartition](partitions ...P) string {
	var out []string
	for _, p := range partitions {
		text := fmt.Sprint(p.GetPartitionId())
		if p.GetPartitionStats() == nil {
			text += "?"
		}
		out = append(out, text)
	}
	return strings.Join(out, " ")
}

// relatives returns active, the parents and the children of each partition.
func relatives[P describedPartition](partitions ...P) string {
	var out []string
	for _, p := range partitions {
		out = append(out, fmt.Sprint(p.GetActive(), p.GetParentPartitionIds(), p.GetChildPartitionIds()))
	}
	return strings.Join(out, ", ")
}

func wantText(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestDescribeRelatives(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		want := "false [] [1 2], true [0] [], true [0] []"
		wantText(t, "DescribeTopic", relatives(ts.describe(t, "t").GetPartitions()...), want)
		if profile != "" {
			want = fmt.Sprint(imitatesStable(profile), " [] [], true [] [], true [] []")
		}
		wantText(t, "DescribeConsumer", relatives(ts.describeConsumer(t, "t", "c").GetPartitions()...), want)
		wantText(t, "DescribePartition", relatives(ts.describePartition(t, 0), ts.describePartition(t, 1), ts.describePartition(t, 2)), want)
	})
}

func TestDescriptionAfterSplit(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		ts.createLineage(t, control)
		for _, step := range []struct {
			partition            int64
			describe             func() string
			incomplete, complete string
		}{
			{1, func() string { return listed(ts.describe(t, "t").GetPartitions()...) }, "0 2", "0 1 2 3 4"},
			{2, func() string { return listed(ts.describeConsumer(t, "t", "c").GetPartitions()...) }, "0 1 2? 3 4", "0 1 2 3 4 5 6"},
		} {
			if err := control.Split("t", step.partition); err != nil {
				t.Fatal(err)
			}
			if imitatesStable(profile) {
				wantText(t, "the first description", step.describe(), step.incomplete)
			}
			wantText(t, "the complete description", step.describe(), step.complete)
		}
	})
}

func TestDescribeReadFrom(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, _ *Control, profile Profile) {
		from := time.UnixMilli(1_700_000_000_750)
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: "t", Consumers: []*Ydb_Topic.Consumer{{Name: "c", ReadFrom: timestamppb.New(from)}},
		}))
		if profile != "" {
			from = from.Truncate(time.Second)
		}
		if got := ts.describeConsumer(t, "t", "c").GetConsumer().GetReadFrom().AsTime(); !got.Equal(from) {
			t.Errorf("read_from is %v, want %v", got, from)
		}
	})
}

func TestDescribeUnnamedReader(t *testing.T) {
	for profile, wantHost := range map[Profile]string{"": "127.0.0.1", ProfileNewest: "127.0.0.1"} {
		ts := start(t, Options{Profile: profile})
		ts.createTopic(t, "t", 1, "c")
		ts.awareReader(t, "c").accept(0)
		name := ts.describeConsumer(t, "t", "c").GetPartitions()[0].GetPartitionConsumerStats().GetReaderName()
		host, _, err := net.SplitHostPort(name)
		if err != nil {
			host = name
		}
		if host != wantHost {
			t.Errorf("under the profile %q, the reader is called %q", profile, name)
		}
	}
}

func TestDescribeLastWriteTime(t *testing.T) {
	for _, profile := range []Profile{"", ProfileNewest} {
		control := NewControl()
		options := Options{Profile: profile, Control: control, FS: vfs.NewMem()}
		var written time.Time
		// wantSince checks the time after a restart that happened just now.
		wantSince := func(t *testing.T, ts *testServer) {
			t.Helper()
			want := written
			if profile != "" {
				want = time.Now()
			}
			if got := ts.describePartition(t, 0).GetPartitionStats().GetLastWriteTime().AsTime(); !got.Equal(want) {
				t.Errorf("under the profile %q, last_write_time is %v, want %v", profile, got, want)
			}
		}
		virtual(t, options, func(t *testing.T, ts *testServer) {
			ts.createTopic(t, "t", 1)
			testcheck.Sleep(time.Minute)
			written = time.Now()
			ts.fill(t, "t", 0, 1)
			wantSince(t, ts)

			testcheck.Sleep(time.Minute)
			control.RestartPartition("t", 0, false)
			wantSince(t, ts)

			if err := ts.Close(); err != nil {
				t.Fatal(err)
			}
			testcheck.Sleep(time.Minute)
			restarted := newServer(t, options)
			wantSince(t, &testServer{Server: restarted})
			if err := restarted.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestChangefeedBounds(t *testing.T) {
	eachProfile(t, func(t *testing.T, ts *testServer, control *Control, profile Profile) {
		if err := control.CreateChangefeed("table/feed", 3); err != nil {
			t.Fatal(err)
		}
		// The keys are 1000 and 2000, and the second sorts before the first.
		bounds := []string{"", "\x01\x00\x08\x00\x00\x00\xe8\x03" + zeros(6), "\x01\x00\x08\x00\x00\x00\xd0\x07" + zeros(6), ""}
		if profile == "" {
			clear(bounds)
		}
		for i, p := range ts.describe(t, "table/feed").GetPartitions() {
			got := p.GetKeyRange()
			if !bytes.Equal(got.GetFromBound(), []byte(bounds[i])) || !bytes.Equal(got.GetToBound(), []byte(bounds[i+1])) {
				t.Errorf("partition %d has the range %v", i, got)
			}
		}
	})
}

func TestTransactionsLeaveLastWriteTime(t *testing.T) {
	control := NewControl()
	virtual(t, Options{Profile: ProfileNewest, Control: control}, func(t *testing.T, ts *testServer) {
		ts.createTopic(t, "t", 1)
		testcheck.Sleep(time.Minute)
		written := time.Now()
		ts.fill(t, "t", 0, 1)

		testcheck.Must(t, control.WriteInTransactions("t"))
		testcheck.Sleep(time.Hour)
		ts.fill(t, "t", 0, 1)
		stats := ts.describePartition(t, 0).GetPartitionStats()
		if !stats.GetLastWriteTime().AsTime().Equal(written) || stats.GetBytesWritten().GetPerMinute() == 0 {
			t.Errorf("got %v, want the time %v, and bytes in the last minute", stats, written)
		}
	})
}
