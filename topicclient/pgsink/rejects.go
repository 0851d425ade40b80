package pgsink

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"sqsgate/topicclient"
)

func insertReject(ctx context.Context, tx pgx.Tx, p topicclient.Position, m topicclient.Received, cause error) error {
	attributes := map[string][]byte{} // A value can be binary.
	for name, value := range m.Attributes {
		attributes[name] = []byte(value)
	}
	_, err := tx.Exec(ctx, `INSERT INTO sqsgate_rejects (topic, topic_id, consumer, partition, message_offset, written_at, group_id,
		deduplication_id, body, codec, attributes, attribute_types, error) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13) ON CONFLICT DO NOTHING`,
		withTypes(tx), p.Topic, p.TopicID, p.Consumer, m.Partition, m.Offset, m.WrittenAt, m.GroupID, m.DeduplicationID, m.Body, m.Codec, attributes, m.AttributeTypes, textOf(cause))
	return err
}

// textOf returns an error as text that PostgreSQL accepts.
func textOf(err error) string {
	return strings.ReplaceAll(strings.ToValidUTF8(err.Error(), "?"), "\x00", "?")
}

// Retry gives the handler each rejected message again, in their order, and returns how many it has stored and how many are
// still bad. Those stay in the table, with their new errors. An outage ends the call. The sink may be running.
func (s *Sink) Retry(ctx context.Context) (stored, bad int, err error) {
	rows, _ := s.opts.Pool.Query(ctx, "SELECT id FROM sqsgate_rejects WHERE topic = $1 AND consumer = $2 ORDER BY id", s.opts.Reader.Topic, s.opts.Reader.Consumer)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[int64]) // It also returns the error of Query.
	for i := 0; i < len(ids) && err == nil; i++ {
		var found bool
		err = s.transact(ctx, func(ctx context.Context, tx pgx.Tx) (err error) {
			found, err = s.retry(ctx, tx, ids[i])
			return err
		})
		if errors.Is(err, topicclient.ErrBadMessage) || errors.Is(err, topicclient.ErrUndecodable) {
			bad++
			_, err = s.opts.Pool.Exec(ctx, "UPDATE sqsgate_rejects SET error = $2 WHERE id = $1", ids[i], textOf(err))
		} else if err == nil && found {
			stored++
		}
	}
	return stored, bad, err
}

// retry moves a message from the rejects to the handler, unless another call has done so.
func (s *Sink) retry(ctx context.Context, tx pgx.Tx, id int64) (found bool, err error) {
	m := topicclient.Received{Attributes: map[string]string{}}
	var attributes map[string][]byte
	err = tx.QueryRow(ctx, `DELETE FROM sqsgate_rejects WHERE id = $1
		RETURNING partition, message_offset, written_at, group_id, deduplication_id, body, codec, attributes, attribute_types`, id).
		Scan(&m.Partition, &m.Offset, &m.WrittenAt, &m.GroupID, &m.DeduplicationID, &m.Body, &m.Codec, &attributes, &m.AttributeTypes)
	if errors.Is(err, pgx.ErrNoRows) {
		return false, nil
	}
	for name, value := range attributes {
		m.Attributes[name] = string(value)
	}
	if err == nil {
		err = s.opts.Reader.DecodeBody(&m)
	}
	if err != nil {
		return true, fmt.Errorf("pgsink: reading the reject %d: %w", id, err)
	}
	return true, s.opts.Handler(ctx, tx, []topicclient.Received{m})
}
