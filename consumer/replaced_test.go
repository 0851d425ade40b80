package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"

	"sqsgate/consumer"
	"sqsgate/consumer/internal/receipt"
	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
)

// silence is a connection that, after hush, delivers nothing on write sessions, not even their end.
type silence struct {
	Ydb_Topic_V1.TopicServiceClient
	hush chan struct{}
}

func (s *silence) StreamWrite(ctx context.Context, opts ...grpc.CallOption) (Ydb_Topic_V1.TopicService_StreamWriteClient, error) {
	stream, err := s.TopicServiceClient.StreamWrite(ctx, opts...)
	return &silentStream{stream, s.hush}, err
}

type silentStream struct {
	Ydb_Topic_V1.TopicService_StreamWriteClient
	hush chan struct{}
}

func (s *silentStream) Recv() (*Ydb_Topic.StreamWriteMessage_FromServer, error) {
	m, err := s.TopicService_StreamWriteClient.Recv()
	select {
	case <-s.hush:
		<-s.Context().Done()
		return nil, s.Context().Err()
	default:
		return m, err
	}
}

// editDeleted returns an operator's change of a message that is deleted already.
func editDeleted(kind lease.Kind) func(q *consumer.Queue, over, deleted consumer.Received) error {
	return func(q *consumer.Queue, _, deleted consumer.Received) error {
		_, err := q.Edit(context.Background(), kind, 0, []lease.Pick{{Offset: deleted.Offset, Target: consumer.TargetOf("x")}})
		return err
	}
}

// An owner that has been replaced without knowing it reports no message state, because its successor
// may have changed it. A completed delete stays valid.
func TestReplacedOwnerReportsNoState(t *testing.T) {
	for name, call := range map[string]func(q *consumer.Queue, over, deleted consumer.Received) error{
		"visibility": func(q *consumer.Queue, over, _ consumer.Received) error {
			return q.ChangeVisibility(context.Background(), []consumer.VisibilityChange{{Handle: over.Handle, Timeout: time.Minute}})[0]
		},
		"visibility of a deleted message": func(q *consumer.Queue, _, deleted consumer.Received) error {
			return q.ChangeVisibility(context.Background(), []consumer.VisibilityChange{{Handle: deleted.Handle, Timeout: time.Minute}})[0]
		},
		"delete with a handle of the successor": func(q *consumer.Queue, over, _ consumer.Received) error {
			later := receipt.Receipt{Offset: over.Offset, Receives: 2, Time: 2}
			return q.Delete(context.Background(), []string{later.Handle(spec(false).Incarnation)})[0]
		},
		"return of a deleted message": func(q *consumer.Queue, _, deleted consumer.Received) error {
			return q.Return(context.Background(), []string{deleted.Handle}, false)[0]
		},
		"return of a message that was seen": func(q *consumer.Queue, over, _ consumer.Received) error {
			return q.Return(context.Background(), []string{over.Handle}, true)[0]
		},
		"nothing rejected": func(q *consumer.Queue, _, _ consumer.Received) error {
			return q.ReleaseRejected(context.Background())
		},
		"purge": func(q *consumer.Queue, _, _ consumer.Received) error {
			return q.PurgeTo(context.Background(), nil)
		},
		"nothing to discard": editDeleted(lease.Discard),
		"nothing to redrive": editDeleted(lease.Redrive),
		"nothing to release": editDeleted(lease.ReleasePicks),
		"nothing to move": func(q *consumer.Queue, _, _ consumer.Received) error {
			_, err := q.MoveBelow(context.Background(), consumer.TargetOf("x"), 10, []consumer.Offsets{{End: 10}})
			return err
		},
		"delete again": func(q *consumer.Queue, _, deleted consumer.Received) error {
			if err := q.Delete(context.Background(), []string{deleted.Handle})[0]; err != nil {
				return err
			}
			return consumer.ErrUnavailable // the expected result
		},
	} {
		t.Run(name, func(t *testing.T) {
			var wire *silence
			bubble(t, 1, func(t *testing.T, s *stack) {
				s.write(0, plain("over", "deleted", "long")...)
				q := s.standard()
				got := s.want(q, "over", "deleted", "long")
				s.delete(q, got["deleted"])
				s.hide(q, got["over"], time.Second)
				testcheck.Elapse(2 * time.Second)
				if name == "nothing to move" {
					s.delete(q, got["over"])
				}
				close(wire.hush)
				s.fence(0)
				if err := call(q, got["over"], got["deleted"]); !errors.Is(err, consumer.ErrUnavailable) {
					t.Errorf("the replaced owner answers %v, want ErrUnavailable", err)
				}
			}, func(o *consumer.Options) {
				wire = &silence{o.Topics, make(chan struct{})}
				o.Topics = wire
			})
		})
	}
}
