package pgsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	topicapi "sqsgate/internal/ydb"
)

// Drop retires the stopped sink. It deletes its positions, deduplication keys and rejects, and removes its consumer
// from the topic, which needs the permission to alter the topic. It leaves the tables that the handler writes. A sink
// that starts with the same name afterwards is a new one.
//
// Drop fails while an instance is connected. It is safe to repeat, and also works if the consumer or the topic is gone.
func (s *Sink) Drop(ctx context.Context) error {
	if err := s.drop(ctx); err != nil {
		return fmt.Errorf("pgsink: dropping the sink %q: %w", s.opts.Reader.Consumer, err)
	}
	return nil
}

// drop deletes the rows first. If it is interrupted, a new sink then fails at its positions, and does not inherit the
// old ones.
func (s *Sink) drop(ctx context.Context) error {
	if s.opts.Reader.Consumer == "" {
		return errors.New("Options.Reader.Consumer is required")
	}

	hasConsumer, err := s.findStoppedConsumer(ctx)
	if err != nil {
		return err
	}
	if err := s.transact(ctx, s.deleteRows); err != nil || !hasConsumer {
		return err
	}
	change := &Ydb_Topic.AlterTopicRequest{Path: s.opts.Reader.Topic, DropConsumers: []string{s.opts.Reader.Consumer}}
	_, err = topicapi.AlterTopic(ctx, topicapi.Borrow(s.opts.Reader.Driver).Topics(), change)
	if topicapi.Missing(err) {
		return nil
	}
	return err
}

// findStoppedConsumer reports whether the topic has the sink's consumer. It fails if that must not be dropped.
func (s *Sink) findStoppedConsumer(ctx context.Context) (found bool, _ error) {
	topics := topicapi.Borrow(s.opts.Reader.Driver).Topics()
	topic, err := topicapi.DescribeSettings(ctx, topics, s.opts.Reader.Topic)
	if topicapi.Missing(err) {
		return false, s.confirmTopicIsGone(ctx)
	}
	if err != nil {
		return false, err
	}
	consumer := topicapi.ConsumerOf(topic, s.opts.Reader.Consumer)
	if consumer == nil {
		return false, nil
	}
	if topicapi.IsQueueConsumer(consumer) {
		return false, errors.New("that is a queue's own consumer")
	}

	request := topicapi.DescribeRequest{Path: s.opts.Reader.Topic, Consumer: consumer.GetName()}
	d, err := topicapi.Describe(ctx, topics, request)
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(d.Partitions, func(p topicapi.Partition) bool { return p.Reader != "" }) {
		return false, errors.New("it is connected; stop all its instances first")
	}
	return true, nil
}

// confirmTopicIsGone asks the scheme service, because the Topic API also reports a topic as missing if the user may not
// describe it.
func (s *Sink) confirmTopicIsGone(ctx context.Context) error {
	request := &Ydb_Scheme.DescribePathRequest{Path: s.opts.Reader.Topic}
	resp, err := topicapi.Borrow(s.opts.Reader.Driver).Scheme().DescribePath(ctx, request)
	err = topicapi.Operation(resp.GetOperation(), err, nil)
	if topicapi.Missing(err) {
		return nil
	}
	cause := cmp.Or(err, errors.New("it exists, but not as a topic"))
	return fmt.Errorf("describing %s: %w", s.opts.Reader.Topic, cause)
}

// deleteRows deletes the sink's rows for every topic that has had the path.
func (s *Sink) deleteRows(ctx context.Context, tx pgx.Tx) error {
	if err := createTables(ctx, tx); err != nil {
		return err
	}
	for _, table := range []string{"sqsgate_positions", "sqsgate_rejects"} {
		sql := "DELETE FROM " + table + " WHERE topic = $1 AND consumer = $2"
		if _, err := tx.Exec(ctx, sql, s.opts.Reader.Topic, s.opts.Reader.Consumer); err != nil {
			return err
		}
	}
	_, err := tx.Exec(ctx, `DELETE FROM sqsgate_deduplication d
		WHERE NOT EXISTS (SELECT FROM sqsgate_positions p WHERE p.id = d.position)`)
	return err
}
