package catalog

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/testing/protocmp"
)

func TestSettingsOf(t *testing.T) {
	plain := settings{shards: 1, minPartitions: 1, maxPartitions: 10, writeSpeed: 1 << 20, topicRetention: time.Hour, availability: 97 * time.Hour}
	many := plain
	many.minPartitions, many.maxPartitions = 12, 12
	sharded := plain
	sharded.shards, sharded.minPartitions, sharded.maxPartitions = 5, 5, 20
	short := plain
	short.availability, short.retentionAsked = time.Hour+time.Minute, true
	tests := []struct {
		name       string
		attributes map[string]string
		want       settings
	}{
		{"defaults", map[string]string{"VisibilityTimeout": "x"}, plain},
		{"the maximum follows the minimum", map[string]string{"YdbMinActivePartitions": "12"}, many},
		{"every shard has a partition and room for splits", map[string]string{"YdbShards": "5"}, sharded},
		{"retention and an hour", map[string]string{"MessageRetentionPeriod": "60"}, short},
	}
	for _, tt := range tests {
		got, err := settingsOf(tt.attributes, time.Hour)
		if err != nil || got != tt.want {
			t.Errorf("%s: %+v, %v", tt.name, got, err)
		}
	}
	for _, bad := range []map[string]string{
		{"YdbMinActivePartitions": "0"},
		{"YdbMinActivePartitions": "5", "YdbMaxActivePartitions": "4"},
		{"YdbPartitionWriteSpeedBytes": "1e6"},
		{"YdbTopicRetentionSeconds": "-1"},
		{"MessageRetentionPeriod": "99999999999999999999"},
	} {
		if _, err := settingsOf(bad, time.Hour); !errors.Is(err, ErrRejected) {
			t.Errorf("%v: %v", bad, err)
		}
	}
}

func TestAlterOnlyWhatDiffers(t *testing.T) {
	plain, err := settingsOf(nil, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	topic := &Ydb_Topic.DescribeTopicResult{PartitioningSettings: plain.request("t").GetPartitioningSettings(), PartitionWriteSpeedBytesPerSecond: plain.writeSpeed}
	number := func(v int64) *int64 { return &v }
	with := func(change func(*settings)) settings {
		s := plain
		change(&s)
		return s
	}
	tests := []struct {
		name  string
		after settings
		want  *Ydb_Topic.AlterTopicRequest
	}{
		{"nothing", plain, nil},
		{"partitions", with(func(s *settings) { s.maxPartitions = 20 }), &Ydb_Topic.AlterTopicRequest{
			Path: "t", AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMaxActivePartitions: number(20)},
		}},
		{"the burst goes with the speed", with(func(s *settings) { s.writeSpeed = 5 }), &Ydb_Topic.AlterTopicRequest{
			Path: "t", SetPartitionWriteSpeedBytesPerSecond: number(5), SetPartitionWriteBurstBytes: number(5),
		}},
		{"retention depends on all consumers", with(func(s *settings) { s.topicRetention, s.availability = time.Minute, time.Minute }), nil},
	}
	for _, tt := range tests {
		got, err := tt.after.alter("t", topic, []string{attrMinPartitions, attrMaxPartitions, attrWriteSpeed})
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(tt.want, got, protocmp.Transform()); diff != "" {
			t.Errorf("%s:\n%s", tt.name, diff)
		}
	}
}
