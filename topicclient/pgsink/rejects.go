package pgsink

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"sqsgate/topicclient"
)

// reject moves a position beyond a message, and puts that into the table of rejects, unless it is a repetition.
func (s *Sink) reject(
	ctx context.Context, r *topicclient.Reader, m topicclient.Received, cause error,
) (inserted bool, _ error) {
	from, to := r.PositionChange(m)
	err := s.transact(ctx, func(ctx context.Context, tx pgx.Tx) error {
		left, err := pass(ctx, tx, from, to, []topicclient.Received{m})
		if err != nil || len(left) == 0 {
			return err
		}
		inserted = true
		return insertReject(ctx, tx, to, m, cause)
	})
	return inserted && err == nil, err
}

func insertReject(ctx context.Context, tx pgx.Tx, p topicclient.Position, m topicclient.Received, cause error) error {
	attributes := map[string][]byte{} // A value can be binary.
	for name, value := range m.Attributes {
		attributes[name] = []byte(value)
	}
	// The conflict names its key, because the ID can conflict too, after its sequence was reset.
	const insert = `INSERT INTO sqsgate_rejects (topic, topic_id, consumer, partition, message_offset, written_at,
		group_id, deduplication_id, body, codec, attributes, attribute_types, error)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)
		ON CONFLICT (topic, consumer, topic_id, partition, message_offset, written_at) DO NOTHING`
	_, err := tx.Exec(ctx, insert, withTypes(tx), p.Topic, p.TopicID, p.Consumer, m.Partition, m.Offset, m.WrittenAt,
		m.GroupID, m.DeduplicationID, m.Body, m.Codec, attributes, m.AttributeTypes, textOf(cause))
	return err
}

// textOf returns an error as text that PostgreSQL accepts.
func textOf(err error) string {
	return strings.ReplaceAll(strings.ToValidUTF8(err.Error(), "?"), "\x00", "?")
}

// Retry gives the handler each rejected message again, in their order, and returns how many it has stored and how many
// are still bad. Those are the ones that the sink would reject again. They stay in the table, with their new errors.
// Any other error ends the call. The sink may be running. The handler gets these messages after the later ones of their
// groups.
func (s *Sink) Retry(ctx context.Context) (stored, bad int, err error) {
	rows, _ := s.opts.Pool.Query(ctx, "SELECT id FROM sqsgate_rejects WHERE topic = $1 AND consumer = $2 ORDER BY id",
		s.opts.Reader.Topic, s.opts.Reader.Consumer)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[int64]) // It also returns the error of Query.
	if err != nil {
		return 0, 0, err
	}

	for _, id := range ids {
		var found bool
		take := func(ctx context.Context, tx pgx.Tx) ([]topicclient.Received, error) {
			batch, err := s.takeReject(ctx, tx, id)
			found = len(batch) > 0
			return batch, err
		}
		err := s.withCurrentTypes(ctx, func(ctx context.Context, conn *pgx.Conn) error {
			return s.callHandler(ctx, conn, take)
		})
		if errors.Is(err, topicclient.ErrBadMessage) || errors.Is(err, topicclient.ErrUndecodable) {
			bad++
			_, err = s.opts.Pool.Exec(ctx, "UPDATE sqsgate_rejects SET error = $2 WHERE id = $1", id, textOf(err))
		} else if err == nil && found {
			stored++
		}
		if err != nil {
			return stored, bad, fmt.Errorf("pgsink: retrying the row of sqsgate_rejects with the id %d: %w", id, err)
		}
	}
	return stored, bad, nil
}

// takeReject deletes a reject and returns its message, unless another call has done so.
func (s *Sink) takeReject(ctx context.Context, tx pgx.Tx, id int64) ([]topicclient.Received, error) {
	m := topicclient.Received{Attributes: map[string]string{}}
	var attributes map[string][]byte
	row := tx.QueryRow(ctx, `DELETE FROM sqsgate_rejects WHERE id = $1 RETURNING partition, message_offset, written_at,
		group_id, deduplication_id, body, codec, attributes, attribute_types`, id)
	err := row.Scan(&m.Partition, &m.Offset, &m.WrittenAt,
		&m.GroupID, &m.DeduplicationID, &m.Body, &m.Codec, &attributes, &m.AttributeTypes)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for name, value := range attributes {
		m.Attributes[name] = string(value)
	}
	if err := s.opts.Reader.DecodeBody(&m); err != nil {
		return nil, err
	}
	return []topicclient.Received{m}, nil
}
