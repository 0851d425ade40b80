package replica

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/restores"
)

// restoresAttribute is an attribute of every topic on a topicd that was restored from a backup. It names a path whose
// description has the history of restores in the same attribute.
const restoresAttribute = "_restores"

// loadRestores reads the history of restores, if the description of the log's topic announces one. It must return
// before the first record is applied.
func (l *Log) loadRestores(ctx context.Context, log *Ydb_Topic.DescribeTopicResult) error {
	path := log.GetAttributes()[restoresAttribute]
	if path == "" {
		return nil
	}
	described, err := l.server.Describe(ctx, path)
	if err != nil {
		return err
	}

	var history restores.History
	if err := json.Unmarshal([]byte(described.GetAttributes()[restoresAttribute]), &history); err != nil {
		return fmt.Errorf("reading the topic server's history of restores in %s: %w", path, err)
	}
	for i := range history {
		history[i].Learned = time.Now()
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.state.restores = history
	return nil
}

// MessageID returns the ID of the message at an offset of the queue's topic.
func (q *Queue) MessageID(database string, partition, offset int64) string {
	return codec.SaltedMessageID(database, q.Topic, q.IDSalt^q.restoreBefore(partition, offset), partition, offset)
}

// SequenceNumber returns the SequenceNumber of the message at an offset of the queue's topic.
func (q *Queue) SequenceNumber(partition, offset int64) string {
	return codec.RestoredSequenceNumber(q.restoreBefore(partition, offset), codec.UniqueSequenceNumber(partition, offset))
}

func (q *Queue) restoreBefore(partition, offset int64) uint64 {
	return q.Restores.Before(q.Topic, q.TopicCreated, partition, offset)
}

// PeriodUsed returns how much of a retention period a message of the given age has used. That is its age, unless a
// restore has begun the period again. All three are in seconds.
func (q *Queue) PeriodUsed(now time.Time, age float64, period int64) float64 {
	sent := now.UnixMilli() - int64(1000*age)
	extension := q.Restores.ExpiresAt(sent, 1000*period) - (sent + 1000*period)
	return age - float64(extension)/1000
}
