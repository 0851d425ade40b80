//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

const (
	shopTopic  = "orders"
	shopGroups = 8
	// shopBacklog is how many messages the reader stays behind while the writers run. They far exceed its buffer.
	shopBacklog = 400
	shopBuffer  = 16 << 10
	shopPadding = 1000
	shopTimeout = time.Minute
)

// TestApplicationKeepsItsTopic runs an application on YDB's Go SDK. It writes and reads its own topic while a user adds
// a queue, raises the minimum from 1 to 16, purges the queue and deletes it. The application loses nothing, and sees
// each group in order.
func TestApplicationKeepsItsTopic(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) *Deployment{
		embedded: func(t *testing.T) *Deployment { return newDeployment(t, embedded) },
		// Earlier versions of YDB only store a raised minimum.
		separate: func(t *testing.T) *Deployment { return newCluster(t, topicd.ProfileMain) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if cluster() != "" {
				t.Skip("the cluster may not split partitions for a raised minimum")
			}
			changeQueueBesideShop(t, start(t))
		})
	}
}

func changeQueueBesideShop(t *testing.T, d *Deployment) {
	s := startShop(t, d.YDB(t))
	s.awaitProgress("the start")

	q := d.Actions(t, jsonProtocol).Create(t, shopTopic+"@billing.fifo")
	q.Delete(q.ReceiveOne())
	s.awaitProgress("CreateQueue")

	_, err := q.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: q.URL, Attributes: attributes{"YdbMinActivePartitions": "16"}})
	testcheck.Must(t, err)
	wantEqual(t, "partitions, with the split ones", partitions(t.Context(), t, s.db, shopTopic), 31)
	s.awaitProgress("SetQueueAttributes")

	_, err = q.PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: q.URL})
	testcheck.Must(t, err)
	s.awaitProgress("PurgeQueue")

	_, err = q.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: q.URL})
	testcheck.Must(t, err)
	s.awaitProgress("DeleteQueue")

	s.finish()
}

// shop is an application with one writer for each group, and a reader that lags.
type shop struct {
	t  *testing.T
	db *ydb.Driver

	written, read atomic.Int64
	stopping      atomic.Bool // tells the writers to end
	stopped       atomic.Bool // the writers have ended, so the reader catches up
	writers       sync.WaitGroup
}

func startShop(t *testing.T, db *ydb.Driver) *shop {
	testcheck.Must(t, db.Topic().Create(t.Context(), shopTopic,
		topicoptions.CreateWithMinActivePartitions(1),
		topicoptions.CreateWithMaxActivePartitions(16),
		topicoptions.CreateWithAutoPartitioningSettings(topictypes.AutoPartitioningSettings{
			AutoPartitioningStrategy: topictypes.AutoPartitioningStrategyScaleUp,
		}),
	))
	s := &shop{t: t, db: db}
	reader := openReader(t, db, shopTopic, "shop", topicoptions.WithReaderBufferSizeBytes(shopBuffer))

	var reading sync.WaitGroup
	t.Cleanup(reading.Wait)
	t.Cleanup(s.writers.Wait)
	reading.Go(func() { s.report("reading", s.readInOrder(t.Context(), reader)) })

	for group := range shopGroups {
		writer := startWriter(t, db, shopTopic,
			topicoptions.WithWriterProducerID(fmt.Sprint("customer-", group)),
			topicoptions.WithWriterCodec(topictypes.CodecRaw),
			topicoptions.WithWriterWaitServerAck(true),
		)
		s.writers.Go(func() { s.report("writing", s.write(t.Context(), writer, group)) })
	}
	return s
}

// report fails the test for an error, unless the end of the test has caused it.
func (s *shop) report(what string, err error) {
	if err != nil && s.t.Context().Err() == nil {
		s.t.Errorf("%s: %v", what, err)
	}
}

func (s *shop) write(ctx context.Context, writer *topicwriter.Writer, group int) (err error) {
	defer func() { err = errors.Join(err, writer.Close(ctx)) }()

	for n := 0; !s.stopping.Load(); n++ {
		body := fmt.Sprint(group, n, " ", strings.Repeat("x", shopPadding))
		if err := writer.Write(ctx, topicwriter.Message{Data: strings.NewReader(body)}); err != nil {
			return err
		}
		s.written.Add(1)
		rest(ctx, 20*time.Millisecond)
	}
	return nil
}

// readInOrder reads until ctx ends. It fails at the first message that is not the next one of its group.
func (s *shop) readInOrder(ctx context.Context, reader *topicreader.Reader) error {
	var next [shopGroups]int
	for {
		for !s.stopped.Load() && s.written.Load()-s.read.Load() <= shopBacklog && ctx.Err() == nil {
			rest(ctx, 5*time.Millisecond)
		}

		m, err := reader.ReadMessage(ctx)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(m)
		if err != nil {
			return err
		}

		var group, n int
		if _, err := fmt.Sscan(string(body), &group, &n); err != nil {
			return err
		}
		if n != next[group] {
			return fmt.Errorf("got message %d of group %d from partition %d, want message %d", n, group, m.PartitionID(), next[group])
		}
		next[group]++

		if err := reader.Commit(ctx, m); err != nil {
			return err
		}
		s.read.Add(1)
	}
}

// awaitProgress waits until the reader has got through a quarter of its backlog. The writers must go on for that.
func (s *shop) awaitProgress(after string) {
	s.t.Helper()
	want := s.read.Load() + shopBacklog/4
	s.await("progress after "+after, func() bool { return s.read.Load() >= want })
}

// finish stops the writers, and waits until the reader has read and committed all their messages.
func (s *shop) finish() {
	s.t.Helper()
	s.stopping.Store(true)
	s.writers.Wait()
	s.stopped.Store(true)

	s.await("the end of the backlog", func() bool { return s.read.Load() == s.written.Load() })
	s.await("the last commits", func() bool { return allCommitted(s.t, s.db, shopTopic, "shop") })
}

// await waits for a condition, and ends the test if the application fails meanwhile.
func (s *shop) await(what string, holds func() bool) {
	s.t.Helper()
	testcheck.Eventually(s.t, shopTimeout, what, func() bool { return s.t.Failed() || holds() })
	if s.t.Failed() {
		s.t.FailNow()
	}
}
