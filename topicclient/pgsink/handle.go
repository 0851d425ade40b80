package pgsink

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"sqsgate/internal/liblog"
	"sqsgate/topicclient"
)

// handle stores a batch together with its partition's position.
func (s *Sink) handle(ctx context.Context, r *topicclient.Reader, batch []topicclient.Received) error {
	if len(batch) == 1 {
		return s.handleOne(ctx, r, batch[0])
	}
	from, to := r.PositionChange(batch[len(batch)-1])
	take := func(ctx context.Context, tx pgx.Tx) ([]topicclient.Received, error) {
		return pass(ctx, tx, from, to, batch)
	}
	return s.withConnection(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		return s.callHandler(ctx, conn, take)
	})
}

// handleOne stores a batch of a single message. Its failure decides whether the message waits or is rejected.
func (s *Sink) handleOne(ctx context.Context, r *topicclient.Reader, m topicclient.Received) error {
	from, to := r.PositionChange(m)
	take := func(ctx context.Context, tx pgx.Tx) ([]topicclient.Received, error) {
		return pass(ctx, tx, from, to, []topicclient.Received{m})
	}
	err := s.withCurrentTypes(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		return s.callHandler(ctx, conn, take)
	})
	if !waits(err) {
		return err
	}

	// The statement needs a row, which a partition lacks until it has stored a message.
	if from.Next == 0 && s.storePosition(ctx, from, from) != nil {
		return err
	}
	return liblog.WithAttr(err, slog.String("skip_sql", skipStatement(from, to)))
}

// pass moves a position beyond a batch, and returns the messages that are no repetitions.
func pass(
	ctx context.Context, tx pgx.Tx, from, to topicclient.Position, batch []topicclient.Received,
) ([]topicclient.Received, error) {
	positionID, err := movePosition(ctx, tx, from, to) // It comes first, because it locks out other instances.
	if err != nil {
		return nil, err
	}
	return withoutRepeats(ctx, tx, positionID, to, batch)
}

// takeFunc runs the sink's own statements of a transaction, and returns the messages for the handler.
type takeFunc func(context.Context, pgx.Tx) ([]topicclient.Received, error)

// callHandler runs a transaction in which the handler gets the messages that take returns, if there are any. An error
// of the handler or of the commit is a handlerError. The sink's own statements never make it reject a message.
func (s *Sink) callHandler(ctx context.Context, conn *pgx.Conn, take takeFunc) error {
	var given []topicclient.Received
	err := pgx.BeginTxFunc(ctx, conn, s.txOptions(), func(tx pgx.Tx) error {
		batch, err := take(ctx, tx)
		if err != nil || len(batch) == 0 {
			return err
		}
		given = batch
		return s.opts.Handler(ctx, tx, batch)
	})
	if err != nil && given != nil {
		return s.judge(err, given)
	}
	return err
}

// skipStatement returns the SQL with which an operator moves a position beyond one message. It changes nothing once the
// position has left from, so it is harmless if it runs twice or late.
func skipStatement(from, to topicclient.Position) string {
	return fmt.Sprintf("UPDATE sqsgate_positions SET next = %d, written_at = %s, updated_at = now() "+
		"WHERE topic = %s AND topic_id = %s AND consumer = %s AND partition = %d AND next = %d;",
		to.Next, quote(to.WrittenAt.UTC().Format(time.RFC3339Nano)),
		quote(from.Topic), quote(from.TopicID), quote(from.Consumer), from.Partition, from.Next)
}

// quote returns a string constant of SQL.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
