package mixed_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

// The writer has no session at the first recreation, and broken ones at the others.
func TestLibraryWriterFollowsARecreatedQueue(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		for _, partitions := range []string{"4", "2", "2", "3"} {
			testcheck.Elapse(time.Second)
			l.Call("DeleteQueue", object{"QueueUrl": l.url})
			l.CreateQueue(libraryQueue, object{"FifoQueue": "true", "YdbMinActivePartitions": partitions})

			want := map[string][]string{}
			for _, step := range []string{"paid", "shipped"} {
				var events []topicclient.Message
				for _, group := range strings.Fields("a b c d e f g h") {
					events = append(events, event(group, step))
					want[group] = append(want[group], step)
				}
				testcheck.Must(t, l.writer.Write(t.Context(), events...))
			}
			l.wantGroupsInTheirPartitions()
			l.wantByGroup(want)
		}
	})
}

// aroundEnvelope returns three messages of one group. The second needs an envelope.
func aroundEnvelope() (events []topicclient.Message) {
	for i := range 3 {
		events = append(events, topicclient.Message{GroupID: "a", Body: fmt.Append(nil, i), DeduplicationID: fmt.Sprint(i)})
	}
	events[1].Attributes = map[string]string{"large": strings.Repeat("x", codec.MaxMetadataBytes)}
	return events
}

func TestLibraryChecksCodecsBeforeWriting(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		l.LimitCodecs(libraryTopic, codec.Raw, codec.Zstd)
		writer, err := topicclient.OpenWriter(t.Context(), topicclient.WriterOptions{Driver: l.db, Topic: libraryQueue})
		testcheck.Must(t, err)
		defer closeSDK(t, writer)

		err = writer.Write(t.Context(), aroundEnvelope()...)
		if !errors.Is(err, topicclient.ErrNotWritten) || !strings.Contains(err.Error(), "message 1: ") || !strings.Contains(err.Error(), "codec 10077") {
			t.Errorf("got %v, want ErrNotWritten for the codec of message 1", err)
		}
		l.wantByGroup(map[string][]string{})

		l.LimitCodecs(libraryTopic, codec.Raw, codec.Envelope)
		testcheck.Must(t, writer.Write(t.Context(), aroundEnvelope()...))
		l.wantByGroup(map[string][]string{"a": {"0", "1", "2"}})
	})
}

func TestLibraryStoresNoSuccessorOfARejectedMessage(t *testing.T) {
	t.Parallel()
	for _, status := range []Ydb.StatusIds_StatusCode{Ydb.StatusIds_BAD_REQUEST, Ydb.StatusIds_UNAUTHORIZED} {
		runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
			restore := l.Control.Intercept(func(p topicd.Passing) topicd.Fault {
				request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
				if request.GetWriteRequest().GetCodec() == codec.Envelope {
					return topicd.Fault{Status: status}
				}
				return topicd.Fault{}
			})
			if err := l.writer.Write(t.Context(), aroundEnvelope()...); err == nil || !strings.Contains(err.Error(), status.String()) {
				t.Errorf("got %v, want %v", err, status)
			}
			restore()

			testcheck.Must(t, l.writer.Write(t.Context(), aroundEnvelope()...))
			l.wantByGroup(map[string][]string{"a": {"0", "1", "2"}})
		})
	}
}

// The call needs a request for each codec. YDB drops the first, and would store those that are already on their way.
func TestLibraryStoresNoSuccessorOfADroppedRequest(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		var dropped atomic.Bool
		defer l.Control.Intercept(func(p topicd.Passing) topicd.Fault {
			return topicd.Fault{Drop: dropWrites(p).Drop && !dropped.Swap(true)}
		})()
		resume := l.Control.HoldAcks(libraryTopic)

		written := make(chan error, 1)
		go func() { written <- l.writer.Write(t.Context(), aroundEnvelope()...) }()
		testcheck.Elapse(time.Second)
		l.Control.KillSessions(libraryTopic)
		resume()

		testcheck.Must(t, <-written)
		l.wantByGroup(map[string][]string{"a": {"0", "1", "2"}})
	})
}
