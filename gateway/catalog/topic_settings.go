package catalog

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// These attributes determine the settings of a queue's topic. Those that start with Ydb are
// sqsgate extensions.
const (
	attrRetention      = api.AttrRetention
	attrMinPartitions  = api.AttrMinActivePartitions
	attrMaxPartitions  = api.AttrMaxActivePartitions
	attrWriteSpeed     = api.AttrPartitionWriteSpeedBytes
	attrTopicRetention = api.AttrTopicRetention
	attrShards         = api.AttrShards

	attrScope = api.AttrDeduplicationScope // does not affect the topic
)

const (
	defaultMaxPartitions = 10
	defaultWriteSpeed    = 1 << 20
	// defaultMaxPerShard is the default maximum of partitions per shard. It applies if the total exceeds
	// defaultMaxPartitions, so that every shard has room for splits.
	defaultMaxPerShard = 4

	// availabilityMargin is how much longer than MessageRetentionPeriod a message
	// stays in the topic, so that the gateway, not the topic, lets it expire.
	availabilityMargin = time.Hour

	// leastRetention is a retention period that every YDB cluster allows.
	leastRetention = 24 * time.Hour

	upUtilization       = 80
	downUtilization     = 20
	stabilizationWindow = 30 * time.Second
)

// AttributeError explains why attributes are not valid settings for a topic. It wraps ErrRejected.
type AttributeError struct {
	Reason string // names the attributes; clients may see it
}

func (e *AttributeError) Error() string { return ErrRejected.Error() + ": " + e.Reason }

func (e *AttributeError) Unwrap() error { return ErrRejected }

// settings are the topic settings that a queue's attributes specify.
type settings struct {
	shards                       int64
	minPartitions, maxPartitions int64
	writeSpeed                   int64         // bytes/s per partition, and the burst size
	speedAsked, retentionAsked   bool          // an attribute sets the value explicitly
	topicRetention               time.Duration // retention of committed messages
	availability                 time.Duration // retention of uncommitted messages
}

func settingsOf(attributes map[string]string, topicRetention time.Duration) (settings, error) {
	var firstErr error
	number := func(name string, absent int64) int64 {
		text, ok := attributes[name]
		if !ok {
			return absent
		}
		v, err := strconv.ParseInt(text, 10, 32)
		if (err != nil || v < 1) && firstErr == nil {
			firstErr = &AttributeError{name + " must be a positive number"}
		}
		return v
	}
	seconds := func(name string, absent time.Duration) time.Duration {
		return time.Duration(number(name, int64(absent/time.Second))) * time.Second
	}
	shards := number(attrShards, 1)
	s := settings{
		shards:         shards,
		minPartitions:  number(attrMinPartitions, shards*replica.DefaultMinPartitions),
		writeSpeed:     number(attrWriteSpeed, defaultWriteSpeed),
		topicRetention: seconds(attrTopicRetention, topicRetention),
		availability:   seconds(attrRetention, replica.DefaultRetention) + availabilityMargin,
	}
	_, s.speedAsked = attributes[attrWriteSpeed]
	_, s.retentionAsked = attributes[attrRetention]
	s.maxPartitions = number(attrMaxPartitions, max(defaultMaxPartitions, shards*defaultMaxPerShard, s.minPartitions))
	if s.maxPartitions < s.minPartitions && firstErr == nil {
		firstErr = &AttributeError{attrMaxPartitions + " is below " + attrMinPartitions}
	}
	return s, firstErr
}

// minimumExceedsMaximum reports whether the attributes have both numbers of partitions, and the minimum is the larger.
func minimumExceedsMaximum(attributes map[string]string) bool {
	minPartitions, minErr := strconv.Atoi(attributes[attrMinPartitions])
	maxPartitions, maxErr := strconv.Atoi(attributes[attrMaxPartitions])
	return minErr == nil && maxErr == nil && minPartitions > maxPartitions
}

// CheckTopicSettings returns the ErrRejected that Create returns for invalid topic settings in the attributes, or nil.
func CheckTopicSettings(attributes map[string]string) error {
	_, err := settingsOf(attributes, leastRetention)
	return err
}

// wanted returns the specification of a new topic that provides the retention n. The codec list stays empty, because
// only an empty list allows every codec, including custom codecs and codec.Envelope. An explicit write speed fails if
// the server does not support it. The default write speed falls back to the server's own.
func (s settings) wanted(topic string, n need) *ydb.WantedTopic {
	speeds := []int64{s.writeSpeed}
	if !s.speedAsked {
		speeds = append(speeds, 0)
	}
	return &ydb.WantedTopic{Request: s.request(topic), Consumer: n.consumer, ConsumerAttributes: ydb.GatewayMark(), Speeds: speeds, Keeps: n.keeps()}
}

func (s settings) request(topic string) *Ydb_Topic.CreateTopicRequest {
	return &Ydb_Topic.CreateTopicRequest{
		Path: topic,
		PartitioningSettings: &Ydb_Topic.PartitioningSettings{
			MinActivePartitions: s.minPartitions,
			MaxActivePartitions: s.maxPartitions,
			AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
				Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
				PartitionWriteSpeed: &Ydb_Topic.AutoPartitioningWriteSpeedStrategy{
					StabilizationWindow:    durationpb.New(stabilizationWindow),
					UpUtilizationPercent:   upUtilization,
					DownUtilizationPercent: downUtilization,
				},
			},
		},
		RetentionPeriod: durationpb.New(s.topicRetention),
	}
}

// alter returns the request that applies the named attributes of s to the topic t, or nil if nothing would change. The
// topic may be shared, so its other settings stay, except that the maximum partition count is raised to a higher
// minimum. Retention is handled in retention.go, because it depends on all consumers.
func (s settings) alter(topic string, t *Ydb_Topic.DescribeTopicResult, named []string) (*Ydb_Topic.AlterTopicRequest, error) {
	has := t.GetPartitioningSettings()
	minimum := has.GetMinActivePartitions()
	var counts Ydb_Topic.AlterPartitioningSettings
	if slices.Contains(named, attrMinPartitions) && s.minPartitions != minimum {
		minimum = s.minPartitions
		counts.SetMinActivePartitions = &minimum
		if maximum := has.GetMaxActivePartitions(); maximum > 0 && maximum < minimum {
			counts.SetMaxActivePartitions = &minimum
		}
	}
	if slices.Contains(named, attrMaxPartitions) && s.maxPartitions != maxPartitionsOf(t) {
		if s.maxPartitions < minimum {
			return nil, &AttributeError{fmt.Sprintf("%s is below the topic's %s of %d", attrMaxPartitions, attrMinPartitions, minimum)}
		}
		counts.SetMaxActivePartitions = &s.maxPartitions
	}
	req := &Ydb_Topic.AlterTopicRequest{Path: topic}
	differs := false
	if counts.SetMinActivePartitions != nil || counts.SetMaxActivePartitions != nil {
		differs = true
		req.AlterPartitioningSettings = &counts
	}
	if slices.Contains(named, attrWriteSpeed) && s.writeSpeed != t.GetPartitionWriteSpeedBytesPerSecond() {
		// The server does not adjust the burst size when the speed changes.
		differs = true
		req.SetPartitionWriteSpeedBytesPerSecond = &s.writeSpeed
		req.SetPartitionWriteBurstBytes = &s.writeSpeed
	}
	if !differs {
		return nil, nil
	}
	return req, nil
}

// alterable returns the names of the attributes that settings.alter can apply, filtered by match.
func alterable(match func(name string) bool) []string {
	all := []string{attrMinPartitions, attrMaxPartitions, attrWriteSpeed}
	return slices.DeleteFunc(all, func(name string) bool { return !match(name) })
}

func alterAvailability(consumer string, period time.Duration) *Ydb_Topic.AlterConsumer {
	return &Ydb_Topic.AlterConsumer{
		Name: consumer,
		AvailabilityPeriodAction: &Ydb_Topic.AlterConsumer_SetAvailabilityPeriod{
			SetAvailabilityPeriod: durationpb.New(period),
		},
	}
}
