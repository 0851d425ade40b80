package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// A node rejects sessions to a partition that it does not know yet. Sends and moves wait for it.
func TestWritersLagBehindDescription(t *testing.T) {
	withRig(t, false, 1, 1, func(r *rig, p *Pool) {
		t := r.t
		release, err := r.control.LagWriters(standard.Path)
		if err != nil {
			t.Fatal(err)
		}
		response, err := r.topics.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path: standard.Path, AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: proto.Int64(2)},
		})
		if err := ydb.Operation(response.GetOperation(), err, nil); err != nil {
			t.Fatal(err)
		}
		if _, _, err := ydb.OpenWriter(t.Context(), r.topics, standard.Path, 1, "p"); !ydb.Is(err, Ydb.StatusIds_BAD_REQUEST) {
			t.Fatalf("opening a session to the new partition: %v", err)
		}
		time.AfterFunc(2*time.Second, release)
		sent := r.send(p, 1, "a", "b", "c", "d", "e", "f")
		if slices.ContainsFunc(sent, func(o outcome) bool { return o.Err != nil }) || !slices.ContainsFunc(sent, func(o outcome) bool { return o.Partition == 1 }) {
			t.Errorf("results: %+v", sent)
		}
	})
}

// The server has seen no message when a session fails to open or a search fails, so none is rejected.
func TestSequenceRetriesUntilRequestIsSent(t *testing.T) {
	for _, method := range []string{"StreamWrite", "StreamRead", "DescribeTopic"} {
		for _, code := range []Ydb.StatusIds_StatusCode{Ydb.StatusIds_BAD_REQUEST, Ydb.StatusIds_INTERNAL_ERROR, Ydb.StatusIds_UNAUTHORIZED} {
			t.Run(fmt.Sprint(method, "/", code), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					topics, control := splitting(t)
					if err := control.Split(standard.Path, 0); err != nil { // tried messages are searched for in the parent
						t.Fatal(err)
					}
					p, err := New(Options{Topics: topics})
					if err != nil {
						t.Fatal(err)
					}
					defer closePool(t, p)
					s := p.Sequence(standard.Path, "moves")
					defer s.Close()
					control.Fail(method, 30, code)
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // longer than the retries of one Describe
					defer cancel()
					if err := s.Write(ctx, batchOf(1, 3, true)); !errors.Is(err, ErrUnavailable) || !strings.Contains(err.Error(), code.String()) {
						t.Fatalf("while the fault lasts: %v", err)
					}
					if err := s.Write(t.Context(), batchOf(1, 3, true)); err != nil {
						t.Fatal(err)
					}
					got := append(contents(t, topics, 1), contents(t, topics, 2)...)
					if slices.Sort(got); fmt.Sprint(got) != "[1 2 3]" {
						t.Errorf("the topic has %q", got)
					}
				})
			})
		}
	}
}

func TestSendReportsLastingFailureToOpenAsUnavailable(t *testing.T) {
	for code, want := range map[Ydb.StatusIds_StatusCode]error{
		Ydb.StatusIds_BAD_REQUEST: ErrUnavailable, Ydb.StatusIds_INTERNAL_ERROR: ErrUnavailable, Ydb.StatusIds_UNAUTHORIZED: ErrDenied,
	} {
		synctest.Test(t, func(t *testing.T) {
			control := topicd.NewControl()
			p, err := New(Options{Topics: embedded(t, topicd.Options{FS: vfs.NewMem(), Control: control}, standard.Path, 1)})
			if err != nil {
				t.Fatal(err)
			}
			defer closePool(t, p)
			control.Fail("StreamWrite", 1000, code)
			ctx, cancel := context.WithTimeout(t.Context(), requestTimeout)
			defer cancel()
			if got := one(ctx, p, standard, "", "a"); !errors.Is(got.Err, want) {
				t.Errorf("%v: got %v, want %v", code, got.Err, want)
			}
		})
	}
}
