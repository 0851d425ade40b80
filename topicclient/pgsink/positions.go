package pgsink

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"sqsgate/topicclient"
)

// Follow lets the stopped sink pass the messages that an operator has skipped. See [topicclient.Follow].
func (s *Sink) Follow(ctx context.Context) error {
	if err := s.transact(ctx, createTables); err != nil {
		return err
	}
	return topicclient.Follow(ctx, s.opts.Reader)
}

// Rewind lets the stopped sink store messages again, after a seek back. It forgets their rejects. See
// [topicclient.Rewind].
func (s *Sink) Rewind(ctx context.Context) error {
	if err := topicclient.Rewind(ctx, s.opts.Reader); err != nil {
		return err
	}
	const deleteRejects = `DELETE FROM sqsgate_rejects r USING sqsgate_positions p
		WHERE (r.topic, r.topic_id, r.consumer, r.partition) = (p.topic, p.topic_id, p.consumer, p.partition)
		AND r.topic = $1 AND r.consumer = $2 AND r.message_offset >= p.next`
	_, err := s.opts.Pool.Exec(ctx, deleteRejects, s.opts.Reader.Topic, s.opts.Reader.Consumer)
	return err
}

// loadPosition gets past the read-only connections that a failover has left in the pool, each of which is closed.
func (s *Sink) loadPosition(ctx context.Context, p *topicclient.Position) error {
	load := func(ctx context.Context, conn *pgx.Conn) error { return selectPosition(ctx, conn, p) }
	err := s.withConnection(ctx, load)
	if !errors.Is(err, errReadOnly) {
		return err
	}
	for left := s.opts.Pool.Stat().IdleConns() + 1; left > 0 && errors.Is(err, errReadOnly); left-- {
		err = s.withConnection(ctx, load)
	}
	return err
}

// selectPosition does not trust a standby, whose position can differ from that of the primary server.
func selectPosition(ctx context.Context, conn *pgx.Conn, p *topicclient.Position) error {
	var readOnly bool
	var next *int64
	var writtenAt *time.Time
	err := conn.QueryRow(ctx, `SELECT current_setting('transaction_read_only')::boolean, next, written_at
		FROM (SELECT) AS one LEFT JOIN sqsgate_positions ON (topic, topic_id, consumer, partition) = ($1, $2, $3, $4)`,
		p.Topic, p.TopicID, p.Consumer, p.Partition).Scan(&readOnly, &next, &writtenAt)
	switch {
	case err != nil:
		return err
	case readOnly:
		return errReadOnly
	case next != nil:
		p.Next = *next
		p.WrittenAt = *writtenAt
	}
	return nil
}

func (s *Sink) storePosition(ctx context.Context, from, to topicclient.Position) error {
	return s.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		_, err := movePosition(ctx, tx, from, to)
		if err == nil && from.Next == 0 { // Imported rejects move to the topic with their position.
			const moveRejects = `UPDATE sqsgate_rejects SET topic_id = $2
				WHERE (topic, topic_id, consumer, partition) = ($1, '', $3, $4)`
			_, err = tx.Exec(ctx, moveRejects, to.Topic, to.TopicID, to.Consumer, to.Partition)
		}
		return err
	})
}

// movePosition returns the ID of the position's row. It inserts only a first position, because a restore may have
// removed others.
func movePosition(ctx context.Context, tx pgx.Tx, from, to topicclient.Position) (id int64, err error) {
	err = tx.QueryRow(ctx, `INSERT INTO sqsgate_positions AS p (topic, topic_id, consumer, partition, next, written_at)
		SELECT $1, $2, $3, $4, $5, $6 WHERE $7::bigint = 0 OR EXISTS
			(SELECT FROM sqsgate_positions WHERE topic = $1 AND topic_id = $2 AND consumer = $3 AND partition = $4)
		ON CONFLICT (topic, topic_id, consumer, partition) DO UPDATE SET next = $5, written_at = $6, updated_at = now()
		WHERE p.next = $7 AND p.written_at = $8 RETURNING id`,
		to.Topic, to.TopicID, to.Consumer, to.Partition, to.Next, to.WrittenAt, from.Next, from.WrittenAt).Scan(&id)
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, errors.New("another instance has moved the position")
	}
	return id, err
}
