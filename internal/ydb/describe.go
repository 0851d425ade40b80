package ydb

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/retry"
)

// describeAttempts bounds the attempts of one Describe. Their backoff adds up to at most 1.3 s.
const describeAttempts = 7

// ErrNoPartition means that a topic does not have the partition that was asked for.
var ErrNoPartition = errors.New("no such partition")

// ErrNotDescribed means that every attempt to describe a topic ended in a failed path lookup or an
// incomplete response.
var ErrNotDescribed = errors.New("cannot get a complete description")

// DescribeRequest selects what Describe returns.
type DescribeRequest struct {
	// Path is the absolute path of the topic.
	Path string
	// Stats requests the offsets of the partitions. The server then waits for every tablet of the topic.
	Stats bool
	// Consumer, if set, also requests the position of that consumer. It implies Stats.
	Consumer string
	// AtLeast is the newest version of the partition list that the caller has seen. Describe retries if it gets an
	// older one.
	AtLeast Generation
}

// Description holds the DescribeTopic response for a topic, checked to include every partition.
type Description struct {
	// Topic is the server's result, for the identity, the settings and the consumers of the topic.
	Topic *Ydb_Topic.DescribeTopicResult
	// Partitions is sorted by ID and is never empty. It includes all children of its partitions, but may
	// lack parents that the server has removed.
	Partitions []Partition
	// ReadFrom is the time before which the requested consumer skips messages. It is zero if there is none.
	ReadFrom time.Time
}

// Partition describes one partition of a topic.
type Partition struct {
	ID                int64
	Active            bool
	Parents, Children []int64
	// From and To bound the key range. From is inclusive, To is exclusive, and an empty bound is open.
	// Both are empty if the topic is not partitioned by hash.
	From, To []byte

	// Start and End are the offset of the first retained message and the offset after the last one. The End of an
	// inactive partition is final. The fields from Start to BytesLastDay are set only if
	// DescribeRequest.Stats is requested.
	Start, End  int64
	StoredBytes int64 // 0 = unknown; see ReadBound.AverageBytes
	// LastWrite is zero if it is unknown, and is reset when the partition's tablet restarts. Transactions can write later
	// messages; see NewestWrite.
	LastWrite time.Time
	// The sums of the written bytes begin at 0 when the partition's tablet restarts.
	BytesLastMinute, BytesLastHour, BytesLastDay int64

	// The remaining fields are set only if DescribeRequest.Consumer is set.
	Committed    int64
	CommittedLag time.Duration // the age of the message at Committed; 0 if there is none, or if the server does not report it
	Read         int64         // the offset after the last message that the server has sent to a reader
	Reader       string        // names the read session that holds the partition; empty if there is none
	WasRead      bool          // the consumer was sent messages in the last day, and since the tablet restarted
}

// FirstUncommitted returns the first offset that the topic still has and the consumer has not committed.
func (p *Partition) FirstUncommitted() int64 { return max(p.Committed, p.Start) }

// NewestWrite returns LastWrite, unless that is unknown or the other statistics show a later write, as they can after a
// transaction. It then returns now, which is the server's time.
func (p *Partition) NewestWrite(now time.Time) time.Time {
	age := now.Sub(p.LastWrite)
	// A sum covers up to two windows.
	inSum := func(bytes int64, window time.Duration) bool { return bytes > 0 && age > 2*window }
	sumsShowLater := inSum(p.BytesLastMinute, time.Minute) ||
		inSum(p.BytesLastHour, time.Hour) ||
		inSum(p.BytesLastDay, 24*time.Hour)
	// The minute allows for the age of the description.
	lagShowsLater := p.CommittedLag > 0 && age > p.CommittedLag+time.Minute
	if p.LastWrite.IsZero() || sumsShowLater || lagShowsLater {
		return now
	}
	return p.LastWrite
}

// Describe describes a topic. Always use it instead of the raw RPCs, because DescribeTopic and
// DescribeConsumer each fill only some of the fields, and a response may be incomplete (CONTRACT.md).
//
// It retries an incomplete description and a failed lookup for about a second, and then returns an error that
// wraps [ErrNotDescribed] and is [Retryable]. Other errors are those of [Operation] and are not retried. The
// error is [Missing] if the topic or the requested consumer does not exist.
func Describe(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, req DescribeRequest) (*Description, error) {
	return retryDescribe(ctx, req.Path, func() (*Description, error) { return describeOnce(ctx, topics, req) })
}

// DescribeSettings is [Describe] for callers that need only the identity, the settings and the consumers of a
// topic. It leaves the partitions out instead of checking them, so it also succeeds during a split.
func DescribeSettings(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string) (*Ydb_Topic.DescribeTopicResult, error) {
	topic, err := retryDescribe(ctx, path, func() (*Ydb_Topic.DescribeTopicResult, error) { return callDescribeTopic(ctx, topics, path, false) })
	if err != nil {
		return nil, err
	}
	topic.Partitions = nil
	return topic, nil
}

// Committed returns a consumer's committed offset in a partition. path is absolute. It fails with ErrNoPartition or
// an error of [Describe].
//
// One offset needs no list of partitions, so Committed calls Describe only if DescribeConsumer lacks the offset. That
// saves a round trip whenever a journal (a topic that stores gateway state) is opened.
func Committed(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path, consumer string, partition int64) (int64, error) {
	result, err := retryDescribe(ctx, path, func() (*Ydb_Topic.DescribeConsumerResult, error) {
		return callDescribeConsumer(ctx, topics, path, consumer)
	})
	if err != nil {
		return 0, err
	}
	for _, info := range result.GetPartitions() {
		// If the partition's statistics are missing, the consumer's statistics come from YDB's read balancer,
		// which does not know the committed offset.
		position := info.GetPartitionConsumerStats()
		if info.GetPartitionId() == partition && position != nil && info.GetPartitionStats() != nil {
			return position.GetCommittedOffset(), nil
		}
	}
	d, err := Describe(ctx, topics, DescribeRequest{Path: path, Consumer: consumer})
	if err != nil {
		return 0, err
	}
	if p := d.Partition(partition); p != nil {
		return p.Committed, nil
	}
	return 0, fmt.Errorf("%w: %d of %s", ErrNoPartition, partition, path)
}

// PartitionCount returns the number of partitions of a topic. topic must be the Topic of a [Description].
func PartitionCount(topic *Ydb_Topic.DescribeTopicResult) int64 {
	return int64(len(topic.GetPartitions()))
}

// retryDescribe retries describe while it fails with an incomplete description or a failed lookup.
func retryDescribe[T any](ctx context.Context, path string, describe func() (T, error)) (T, error) {
	var none T
	backoff := retry.Backoff{First: 20 * time.Millisecond, Last: time.Second}
	for attempt := 1; ; attempt++ {
		result, err := describe()
		if err == nil {
			return result, nil
		}
		if !errors.Is(err, errIncomplete) && !lookupFailed(err) {
			return none, fmt.Errorf("describing %s: %w", path, err)
		}
		if attempt == describeAttempts || !backoff.Wait(ctx, attempt-1) {
			// The cause is included as text, not wrapped, so that no caller mistakes its status for a rejection.
			cause := &Error{Code: Ydb.StatusIds_UNAVAILABLE, Issues: err.Error()}
			return none, fmt.Errorf("describing %s: %w: %w", path, ErrNotDescribed, cause)
		}
	}
}

// lookupFailed reports whether a describe failed because the node could not resolve the path or reach a tablet.
// Stable releases return GENERIC_ERROR for the former, and the newest code returns INTERNAL_ERROR for both.
func lookupFailed(err error) bool {
	return Is(err, Ydb.StatusIds_GENERIC_ERROR) || Is(err, Ydb.StatusIds_INTERNAL_ERROR)
}

// describeOnce takes the partitions from DescribeTopic, and only afterwards the offsets from DescribeConsumer. In the
// other order, a partition that splits between the calls would be inactive with an outdated end offset, and could
// look fully consumed.
func describeOnce(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, req DescribeRequest) (*Description, error) {
	d, err := describeTopic(ctx, topics, req.Path, req.Stats && req.Consumer == "")
	if err != nil {
		return nil, err
	}
	if err := d.checkAtLeast(req.AtLeast); err != nil {
		return nil, err
	}
	if req.Consumer == "" {
		return d, nil
	}
	if err := d.addConsumer(ctx, topics, req); err != nil {
		return nil, fmt.Errorf("consumer %s: %w", req.Consumer, err)
	}
	return d, nil
}

func describeTopic(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, stats bool) (*Description, error) {
	result, err := callDescribeTopic(ctx, topics, path, stats)
	if err != nil {
		return nil, err
	}
	d := &Description{Topic: result, Partitions: make([]Partition, len(result.GetPartitions()))}
	for i, info := range result.GetPartitions() {
		d.Partitions[i] = Partition{
			ID:       info.GetPartitionId(),
			Active:   info.GetActive(),
			Parents:  info.GetParentPartitionIds(),
			Children: info.GetChildPartitionIds(),
			From:     info.GetKeyRange().GetFromBound(),
			To:       info.GetKeyRange().GetToBound(),
		}
		if !stats {
			continue
		}
		if err := d.Partitions[i].setStats(info.GetPartitionStats()); err != nil {
			return nil, err
		}
	}
	d.sortPartitions()
	if err := d.checkComplete(); err != nil {
		return nil, err
	}
	d.clearTableKeys()
	return d, nil
}

func callDescribeTopic(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path string, stats bool) (*Ydb_Topic.DescribeTopicResult, error) {
	resp, err := topics.DescribeTopic(ctx, &Ydb_Topic.DescribeTopicRequest{Path: path, IncludeStats: stats})
	result := new(Ydb_Topic.DescribeTopicResult)
	if err := Operation(resp.GetOperation(), err, result); err != nil {
		return nil, err
	}
	return result, nil
}

func callDescribeConsumer(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, path, consumer string) (*Ydb_Topic.DescribeConsumerResult, error) {
	resp, err := topics.DescribeConsumer(ctx, &Ydb_Topic.DescribeConsumerRequest{Path: path, Consumer: consumer, IncludeStats: true})
	result := new(Ydb_Topic.DescribeConsumerResult)
	if err := Operation(resp.GetOperation(), err, result); err != nil {
		return nil, err
	}
	return result, nil
}

// addConsumer adds the offsets of the partitions and the consumer. It reads no other partition fields, because
// DescribeConsumer never reports parents or children, and stable YDB releases report every partition as active.
func (d *Description) addConsumer(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, req DescribeRequest) error {
	result, err := callDescribeConsumer(ctx, topics, req.Path, req.Consumer)
	if err != nil {
		return err
	}
	if listed := len(result.GetPartitions()); listed != len(d.Partitions) {
		return fmt.Errorf("%w: the consumer has %d partitions, but the topic has %d", errIncomplete, listed, len(d.Partitions))
	}
	for _, info := range result.GetPartitions() {
		p := d.Partition(info.GetPartitionId())
		if p == nil {
			return fmt.Errorf("%w: only the consumer has partition %d", errIncomplete, info.GetPartitionId())
		}
		if err := p.setStats(info.GetPartitionStats()); err != nil {
			return err
		}
		position := info.GetPartitionConsumerStats()
		if position == nil {
			return fmt.Errorf("%w: partition %d has no committed offset", errIncomplete, p.ID)
		}
		p.Committed = position.GetCommittedOffset()
		p.CommittedLag = position.GetMaxCommittedTimeLag().AsDuration()
		p.Read = position.GetLastReadOffset()
		p.Reader = position.GetReaderName()
		p.WasRead = position.GetBytesRead().GetPerDay() > 0
	}
	d.ReadFrom = ReadFrom(result.GetConsumer())
	return nil
}

func (p *Partition) setStats(stats *Ydb_Topic.PartitionStats) error {
	if stats.GetPartitionOffsets() == nil {
		return fmt.Errorf("%w: partition %d has no statistics", errIncomplete, p.ID)
	}
	p.Start = stats.GetPartitionOffsets().GetStart()
	p.End = stats.GetPartitionOffsets().GetEnd()
	p.StoredBytes = stats.GetStoreSizeBytes()
	p.LastWrite = timeOrZero(stats.GetLastWriteTime().AsTime())
	p.BytesLastMinute = stats.GetBytesWritten().GetPerMinute()
	p.BytesLastHour = stats.GetBytesWritten().GetPerHour()
	p.BytesLastDay = stats.GetBytesWritten().GetPerDay()
	return nil
}

// timeOrZero converts the start of the Unix epoch, which the server sends for an unset time, to the zero time.
func timeOrZero(t time.Time) time.Time {
	if t.UnixMilli() <= 0 {
		return time.Time{}
	}
	return t
}

// SplitsByLoad reports whether the server splits the busy partitions of a topic.
func SplitsByLoad(topic *Ydb_Topic.DescribeTopicResult) bool {
	strategy := topic.GetPartitioningSettings().GetAutoPartitioningSettings().GetStrategy()
	return strategy == Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP ||
		strategy == Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP_AND_DOWN
}

// AutoPartitioned reports whether a topic has autopartitioning, even if that is paused. Such a topic gains
// partitions only by splits.
func AutoPartitioned(topic *Ydb_Topic.DescribeTopicResult) bool {
	strategy := topic.GetPartitioningSettings().GetAutoPartitioningSettings().GetStrategy()
	return SplitsByLoad(topic) || strategy == Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_PAUSED
}
