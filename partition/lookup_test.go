package partition

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

func TestDuplicateIsAcknowledgedDuringTheLookupOfAnother(t *testing.T) {
	withScripted(t, Options{Producers: 1}, func(t *testing.T, s *scripted, p *Pool) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		send := func(body string) { s.check(t, p.Write(ctx, standard, []Message{identified("g", body)})[0], body) }
		send("a")
		send("b")

		s.onWrite = func(string, *Ydb_Topic.StreamWriteMessage_WriteRequest) fate { return fate{later: time.Second} }
		s.onRead = func() { testcheck.Sleep(time.Second) }
		var duplicates sync.WaitGroup
		duplicates.Go(func() { send("a") })
		testcheck.Sleep(500 * time.Millisecond)
		duplicates.Go(func() { send("b") })
		duplicates.Wait()
	})
}

// skipNextWrite makes the server report the next message as a duplicate, without storing it.
func (r laneRig) skipNextWrite() {
	var skipped atomic.Bool
	r.control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*writeFromClient)
		messages := request.GetWriteRequest().GetMessages()
		if len(messages) == 0 || skipped.Swap(true) {
			return topicd.Fault{}
		}

		ack := &Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck{
			SeqNo: messages[0].GetSeqNo(),
			MessageWriteStatus: &Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck_Skipped_{
				Skipped: &Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck_Skipped{},
			},
		}
		response := &Ydb_Topic.StreamWriteMessage_WriteResponse{Acks: []*Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck{ack}}
		return topicd.Fault{Response: &writeFromServer{
			Status:        Ydb.StatusIds_SUCCESS,
			ServerMessage: &Ydb_Topic.StreamWriteMessage_FromServer_WriteResponse{WriteResponse: response},
		}}
	})
}

// wantPromptFailure checks that a send fails long before its deadline, and that it does not block the next send.
func (r laneRig) wantPromptFailure(messages []Message) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()

	began := time.Now()
	got := r.pool.Write(ctx, standard, messages)[0]
	if took := time.Since(began); !errors.Is(got.Err, ErrUnavailable) || errors.Is(got.Err, ErrSkipped) || took > time.Second {
		r.Errorf("got %+v after %v, want ErrUnavailable at once", got, took)
	}
	testcheck.Must(r, one(ctx, r.pool, standard, "g", "9").Err)
}

// The only message with the same deduplication ID is too old to be the original, so it must not confirm the send.
func TestSkippedMessageWithoutARecentOriginalFails(t *testing.T) {
	for name, sameProcess := range map[string]bool{"below the known offsets": true, "above the known offsets": false} {
		t.Run(name, func(t *testing.T) {
			withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
				testcheck.Must(r, one(r.Context(), r.pool, standard, "g", "0").Err)
				writer := r.pool
				if !sameProcess {
					writer = r.newPool(Options{})
				}
				testcheck.Must(r, writer.Write(r.Context(), standard, []Message{identified("g", "1")})[0].Err)
				testcheck.Elapse(contentWindow + time.Second)

				r.skipNextWrite()
				r.wantPromptFailure([]Message{identified("g", "1")})
			})
		})
	}
}

func TestDuplicateFailsAtOnceIfReadsAreDenied(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		testcheck.Must(r, r.pool.Write(r.Context(), standard, exact("1"))[0].Err)
		r.failReads(Ydb.StatusIds_UNAUTHORIZED)

		r.wantPromptFailure([]Message{identified("g", "1")})
		r.wantPromptFailure(exact("1"))
	})
}

// After ErrSkipped, the caller would write the message again.
func TestExactMessageIsFoundAfterALostAcknowledgement(t *testing.T) {
	withScripted(t, Options{}, func(t *testing.T, s *scripted, p *Pool) {
		s.failOnce(fate{after: errNetworkLoss})
		s.check(t, p.Write(t.Context(), standard, exact("m"))[0], "m")
		s.wantBodies(t, "m")
	})
}
