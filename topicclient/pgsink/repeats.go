package pgsink

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"sqsgate/internal/retry"
	"sqsgate/topicclient"
)

// withTypes lets pgx encode UUIDs and JSON, also if the pool uses no prepared statements. PostgreSQL plans each call anew.
func withTypes(tx pgx.Tx) pgx.QueryExecMode {
	if tx.Conn().Config().DescriptionCacheCapacity == 0 {
		return pgx.QueryExecModeDescribeExec
	}
	return pgx.QueryExecModeCacheDescribe
}

// original is a row of sqsgate_deduplication.
type original struct {
	offset, queue int64
	writtenAt     time.Time
}

// repeatedBy is false for the original itself and for earlier messages, which come again after a seek.
func (o original) repeatedBy(m *topicclient.Received) bool {
	isLater := m.WrittenAt.After(o.writtenAt) || (m.WrittenAt.Equal(o.writtenAt) && m.Offset != o.offset)
	return isLater && m.Deduplication.Repeats(o.writtenAt, o.queue)
}

// withoutRepeats removes the messages that a FIFO queue would drop, and records the others. position is the ID of p's row.
func withoutRepeats(ctx context.Context, tx pgx.Tx, position int64, p topicclient.Position, batch []topicclient.Received) ([]topicclient.Received, error) {
	keyOf := func(m *topicclient.Received) [16]byte {
		sum := sha256.Sum256([]byte(p.Topic + "\x00" + p.TopicID + "\x00" + p.Consumer + "\x00" + m.Deduplication.Key))
		return [16]byte(sum[:])
	}
	var keys [][16]byte
	for i := range batch {
		if batch[i].Deduplication != nil {
			keys = append(keys, keyOf(&batch[i]))
		}
	}
	if keys == nil {
		return batch, nil
	}

	var key [16]byte
	var o original
	originals := map[[16]byte]original{}
	// A join, or a plan that was prepared for a small table, could scan the whole table. ForEachRow returns the error.
	rows, _ := tx.Query(ctx, `SELECT key, message_offset, queue, written_at FROM unnest($1::uuid[]) AS wanted,
		LATERAL (SELECT * FROM sqsgate_deduplication WHERE key = wanted LIMIT 1) AS d`, withTypes(tx), keys)
	_, err := pgx.ForEachRow(rows, []any{&key, &o.offset, &o.queue, &o.writtenAt}, func() error {
		originals[key] = o
		return nil
	})
	if err != nil {
		return nil, err
	}

	var offsets, queues []int64
	var times []time.Time
	keys = keys[:0]
	batch = slices.DeleteFunc(batch, func(m topicclient.Received) bool {
		if m.Deduplication == nil {
			return false
		}
		key := keyOf(&m)
		if originals[key].repeatedBy(&m) {
			return true
		}
		originals[key] = original{m.Offset, m.Deduplication.Queue, m.WrittenAt}
		keys = append(keys, key)
		offsets = append(offsets, m.Offset)
		queues = append(queues, m.Deduplication.Queue)
		times = append(times, m.WrittenAt)
		return false
	})
	_, err = tx.Exec(ctx, `INSERT INTO sqsgate_deduplication (key, message_offset, queue, written_at, position)
		SELECT DISTINCT ON (key) *, $5::bigint FROM unnest($1::uuid[], $2::bigint[], $3::bigint[], $4::timestamptz[]) AS m(key, n) ORDER BY key, n DESC
		ON CONFLICT (key) DO UPDATE SET (message_offset, queue, written_at, position) =
			(excluded.message_offset, excluded.queue, excluded.written_at, excluded.position)`, withTypes(tx), keys, offsets, queues, times, position)
	return batch, err
}

// prune deletes, every minute, the keys that their partition's position has left behind by more than the deduplication
// interval. The last keys of a split partition stay for two weeks, because a child may be slow.
func (s *Sink) prune(ctx context.Context) {
	for due := true; due; due = retry.Wait(ctx, time.Minute, nil) {
		// Comparing the time again spares a key that a concurrent transaction has reused.
		_, err := s.opts.Pool.Exec(ctx, `DELETE FROM sqsgate_deduplication WHERE (key, written_at) IN
			(SELECT key, written_at FROM sqsgate_deduplication d WHERE NOT EXISTS (SELECT FROM sqsgate_positions p
			WHERE p.id = d.position AND d.written_at > p.written_at - interval '6 minutes' AND p.updated_at > now() - interval '14 days'))`)
		if err != nil && ctx.Err() == nil {
			s.opts.Reader.Logger.LogAttrs(ctx, slog.LevelWarn, "cannot delete old deduplication keys", slog.Any("error", err))
		}
	}
}
