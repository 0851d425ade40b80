package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// splitting is a topic with autopartitioning on a topic server with a Control.
func splitting(t *testing.T) (Ydb_Topic_V1.TopicServiceClient, *topicd.Control) {
	t.Helper()
	control := topicd.NewControl()
	topics := embedded(t, topicd.Options{Control: control}, "/local/other", 1)
	response, err := topics.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
		Path: standard.Path,
		PartitioningSettings: &Ydb_Topic.PartitioningSettings{
			MinActivePartitions: 1, MaxActivePartitions: 10,
			AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
				Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
			},
		},
	})
	if err := ydb.Operation(response.GetOperation(), err, nil); err != nil {
		t.Fatal(err)
	}
	return topics, control
}

// batchOf returns messages numbered from first, each in a different group.
func batchOf(first, n int, tried bool) []Numbered {
	var list []Numbered
	for i := first; i < first+n; i++ {
		list = append(list, Numbered{
			Number: int64(i), Group: fmt.Sprint("g", i), Tried: tried,
			Record: codec.Record{Codec: codec.Raw, Data: []byte(fmt.Sprint(i))},
		})
	}
	return list
}

// After any number of splits, the next process does not rewrite messages whose acknowledgement was
// lost, and does write the missing ones. It writes to every child, although a producer ID is bound
// to one partition.
func TestSequenceOverSplits(t *testing.T) {
	topics, control := splitting(t)
	pool, err := New(Options{Topics: topics})
	if err != nil {
		t.Fatal(err)
	}
	defer closePool(t, pool)
	const lost, all = 8, 24
	release := control.HoldAcks(standard.Path)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	first := pool.Sequence(standard.Path, "moves/1")
	go func() { ended <- first.Write(ctx, batchOf(1, lost, false)) }()
	awaitStored(t, topics, lost)
	cancel()
	if err := <-ended; !errors.Is(err, ErrUnavailable) {
		t.Fatalf("without an acknowledgement: %v", err)
	}
	first.Close()
	release()
	written := lost
	for generation, partition := range []int64{0, 1, 2, 3} {
		if err := control.Split(standard.Path, partition); err != nil {
			t.Fatal(err)
		}
		// A new process does not know what was written.
		s := pool.Sequence(standard.Path, "moves/1")
		if err := s.Write(t.Context(), batchOf(1, written+4, true)); err != nil {
			t.Fatalf("generation %d: %v", generation, err)
		}
		s.Close()
		written += 4
	}
	if written != all {
		t.Fatalf("%d messages", written)
	}
	var got, want []string
	for id := range int64(9) {
		got = append(got, contents(t, topics, id)...)
	}
	for i := range all {
		want = append(want, fmt.Sprint(i+1))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the topic has %q", got)
	}
}

// The error names the rejected message. Earlier messages are durable, and no later one is written.
func TestSequenceRejected(t *testing.T) {
	topics, _ := splitting(t)
	response, err := topics.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
		Path: standard.Path, SetSupportedCodecs: &Ydb_Topic.SupportedCodecs{Codecs: []int32{codec.Raw}},
	})
	if err := ydb.Operation(response.GetOperation(), err, nil); err != nil {
		t.Fatal(err)
	}
	pool, err := New(Options{Topics: topics})
	if err != nil {
		t.Fatal(err)
	}
	defer closePool(t, pool)
	s := pool.Sequence(standard.Path, "moves/1")
	defer s.Close()
	batch := batchOf(1, 6, false)
	batch[2].Record.Codec, batch[4].Record.Codec = codec.Gzip, codec.Gzip
	for _, tt := range []struct {
		from     int
		rejected int64
		stored   string
	}{{0, 3, "[1 2]"}, {3, 5, "[1 2 4]"}, {5, 0, "[1 2 4 6]"}} {
		err := s.Write(t.Context(), batch[tt.from:])
		var rejected *RejectedError
		if tt.rejected == 0 && err != nil || tt.rejected > 0 && (!errors.As(err, &rejected) || rejected.Number != tt.rejected) {
			t.Errorf("from %d: %v", tt.from, err)
		}
		if got := fmt.Sprint(contents(t, topics, 0)); got != tt.stored {
			t.Errorf("from %d: the topic has %s, want %s", tt.from, got, tt.stored)
		}
	}
}
