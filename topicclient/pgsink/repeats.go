package pgsink

import (
	"context"
	"crypto/sha256"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"sqsgate/internal/retry"
	"sqsgate/topicclient"
)

// withTypes lets pgx encode UUIDs and JSON, also if the pool uses no prepared statements. PostgreSQL plans each call
// anew.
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

// key identifies the messages of one sink that a FIFO queue would compare.
type key = [16]byte

// keysOf returns the keys of the messages that have one, in their order.
func keysOf(p topicclient.Position, batch []topicclient.Received) (keys []key) {
	for i := range batch {
		if d := batch[i].Deduplication; d != nil {
			sum := sha256.Sum256([]byte(p.Topic + "\x00" + p.TopicID + "\x00" + p.Consumer + "\x00" + d.Key))
			keys = append(keys, key(sum[:]))
		}
	}
	return keys
}

// withoutRepeats removes the messages that a FIFO queue would drop, and records the others. positionID is that of p's
// row.
func withoutRepeats(
	ctx context.Context, tx pgx.Tx, positionID int64, p topicclient.Position, batch []topicclient.Received,
) ([]topicclient.Received, error) {
	keys := keysOf(p, batch)
	if len(keys) == 0 {
		return batch, nil
	}
	originals, err := loadOriginals(ctx, tx, keys)
	if err != nil {
		return nil, err
	}

	kept := batch[:0]
	var added originalRows
	for _, m := range batch {
		if m.Deduplication == nil {
			kept = append(kept, m)
			continue
		}
		k := keys[0]
		keys = keys[1:]
		if !originals[k].repeatedBy(&m) {
			kept = append(kept, m)
			originals[k] = original{offset: m.Offset, queue: m.Deduplication.Queue, writtenAt: m.WrittenAt}
			added.add(k, originals[k])
		}
	}
	return kept, added.store(ctx, tx, positionID)
}

func loadOriginals(ctx context.Context, tx pgx.Tx, keys []key) (map[key]original, error) {
	var k key
	var o original
	originals := map[key]original{}
	// A join, or a plan that was prepared for a small table, could scan the whole table. ForEachRow returns the error.
	rows, _ := tx.Query(ctx, `SELECT key, message_offset, queue, written_at FROM unnest($1::uuid[]) AS wanted,
		LATERAL (SELECT * FROM sqsgate_deduplication WHERE key = wanted LIMIT 1) AS d`, withTypes(tx), keys)
	_, err := pgx.ForEachRow(rows, []any{&k, &o.offset, &o.queue, &o.writtenAt}, func() error {
		originals[k] = o
		return nil
	})
	return originals, err
}

// originalRows has rows for sqsgate_deduplication, as one array for each column.
type originalRows struct {
	keys            []key
	offsets, queues []int64
	times           []time.Time
}

func (r *originalRows) add(k key, o original) {
	r.keys = append(r.keys, k)
	r.offsets = append(r.offsets, o.offset)
	r.queues = append(r.queues, o.queue)
	r.times = append(r.times, o.writtenAt)
}

// store keeps the last row of each key.
func (r *originalRows) store(ctx context.Context, tx pgx.Tx, positionID int64) error {
	_, err := tx.Exec(ctx, `INSERT INTO sqsgate_deduplication (key, message_offset, queue, written_at, position)
		SELECT DISTINCT ON (key) *, $5::bigint
		FROM unnest($1::uuid[], $2::bigint[], $3::bigint[], $4::timestamptz[]) AS m(key, n) ORDER BY key, n DESC
		ON CONFLICT (key) DO UPDATE SET (message_offset, queue, written_at, position) =
			(excluded.message_offset, excluded.queue, excluded.written_at, excluded.position)`,
		withTypes(tx), r.keys, r.offsets, r.queues, r.times, positionID)
	return err
}

// prune deletes, every minute, the keys that their partition's position has left behind by more than the deduplication
// interval. The last keys of a split partition stay for two weeks, because a child may be slow.
func (s *Sink) prune(ctx context.Context) {
	for due := true; due; due = retry.Wait(ctx, time.Minute, nil) {
		// Comparing the time again spares a key that a concurrent transaction has reused.
		_, err := s.opts.Pool.Exec(ctx, `DELETE FROM sqsgate_deduplication WHERE (key, written_at) IN
			(SELECT key, written_at FROM sqsgate_deduplication d WHERE NOT EXISTS (SELECT FROM sqsgate_positions p
			WHERE p.id = d.position AND d.written_at > p.written_at - interval '6 minutes'
			AND p.updated_at > now() - interval '14 days'))`)
		if err != nil && ctx.Err() == nil {
			s.log.LogAttrs(ctx, slog.LevelWarn, "cannot delete old deduplication keys", slog.Any("error", err))
		}
	}
}
