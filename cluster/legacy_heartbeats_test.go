package cluster_test

import (
	"context"
	"runtime"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/cluster"
	"sqsgate/codec"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/members"
)

const heartbeatLog = "/local/state/gateways"

// earlierGateway creates the heartbeat log and joins it as the gateway "old". It returns a function
// that writes a further record, and then waits for one heartbeat interval.
func (s *site) earlierGateway() (write func(members.Kind)) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	_, err := ydb.CreateTopic(ctx, s.conn.Topics(), s.conn.Scheme(), "/local", &Ydb_Topic.CreateTopicRequest{Path: heartbeatLog})
	testcheck.Must(s.t, err)
	stream, seq, err := ydb.OpenWriter(ctx, s.conn.Topics(), heartbeatLog, 0, "old")
	s.t.Cleanup(func() {
		cancel()
		runtime.KeepAlive(stream) // its finalizer would cancel it from outside the bubble
	})
	testcheck.Must(s.t, err)
	write = func(kind members.Kind) {
		data, err := members.Record{Kind: kind, Member: members.ID{1}, Name: "old", Peer: "old:1", Protocols: members.Protocols{Min: 2, Max: 2}}.Append(nil)
		testcheck.Must(s.t, err)
		seq++
		testcheck.Must(s.t, stream.Send(&Ydb_Topic.StreamWriteMessage_FromClient{ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{
			WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{Codec: codec.Raw, Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{
				{SeqNo: seq, CreatedAt: timestamppb.Now(), Data: data, UncompressedSize: int64(len(data))},
			}},
		}}))
		_, err = ydb.ReceiveWrite(stream)
		testcheck.Must(s.t, err)
		testcheck.Sleep(200 * time.Millisecond)
	}
	write(members.Join)
	return write
}

func TestWaitsForEarlierVersion(t *testing.T) {
	for name, c := range map[string]struct {
		last   members.Kind
		within time.Duration
	}{"stopped": {members.Leave, 1500 * time.Millisecond}, "killed": {members.Beat, 7500 * time.Millisecond}} {
		t.Run(name, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				write := s.earlierGateway()
				a, alone := s.launch("a"), s.launch("alone", standalone)
				for range 60 {
					write(members.Beat)
				}
				wantExcluded(t, a, `gateways of an earlier version have stopped: ["old"]`)
				wantExcluded(t, alone, "gateways of an earlier version")
				select {
				case <-a.Upgraded():
					t.Error("Upgraded is closed")
				default:
				}
				alone.Close()
				write(c.last)
				testcheck.Eventually(t, c.within, "a has all mandates", func() bool { return a.mandates() == 100 })
				<-a.Upgraded()
			})
		})
	}
}

func TestUnusedHeartbeatLogDelaysNothing(t *testing.T) {
	for name, age := range map[string]func(*site){
		"old":     func(*site) { testcheck.Sleep(2 * time.Minute) },
		"emptied": func(s *site) { testcheck.Must(s.t, s.control.Expire(heartbeatLog)) },
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				s.earlierGateway()
				beating := func() int {
					list, err := cluster.Beating(t.Context(), s.conn.Topics(), "/local", "state")
					testcheck.Must(t, err)
					return len(list)
				}
				before := beating()
				age(s)
				if after := beating(); before != 1 || after != 0 {
					t.Errorf("%d gateways write heartbeats before and %d after, want 1 and 0", before, after)
				}
				a := s.launch("a")
				testcheck.Eventually(t, 2*time.Second, "a is ready", func() bool { return a.Ready() == nil })
			})
		})
	}
}
