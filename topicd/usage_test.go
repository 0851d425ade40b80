package topicd

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/fullstorydev/grpchan/inprocgrpc"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Scheme_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

// The limits apply to network clients but not to the in-process gateway. Removing entries frees quota, also
// after a restart.
func TestSchemeLimits(t *testing.T) {
	fs := vfs.NewMem()
	o := Options{FS: fs, MaxPaths: 6, MaxPartitions: 10}
	ts := start(t, o)
	create := func(path string, partitions int64) (*Ydb_Topic.CreateTopicResponse, error) {
		return ts.client.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{
			Path: path, PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions},
		})
	}
	alter := func(path string, partitions int64) (*Ydb_Topic.AlterTopicResponse, error) {
		return ts.client.AlterTopic(t.Context(), &Ydb_Topic.AlterTopicRequest{
			Path: path, AlterPartitioningSettings: &Ydb_Topic.AlterPartitioningSettings{SetMinActivePartitions: &partitions},
		})
	}
	mkdir := func(path string) (*Ydb_Scheme.MakeDirectoryResponse, error) {
		return Ydb_Scheme_V1.NewSchemeServiceClient(ts.conn).MakeDirectory(t.Context(), &Ydb_Scheme.MakeDirectoryRequest{Path: path})
	}
	drop := func(path string) (*Ydb_Topic.DropTopicResponse, error) {
		return ts.client.DropTopic(t.Context(), &Ydb_Topic.DropTopicRequest{Path: path})
	}
	wantStatus(t, Ydb.StatusIds_SUCCESS)(create("a/b/t", 4))
	wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(create("a/u", 7))
	wantStatus(t, Ydb.StatusIds_SUCCESS)(create("a/u", 5))
	wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(alter("a/u", 7))
	wantStatus(t, Ydb.StatusIds_SUCCESS)(alter("a/u", 6))
	wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(create("v", 1))
	wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(mkdir("c/d/e"))
	wantStatus(t, Ydb.StatusIds_SUCCESS)(mkdir("c/d"))
	wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(mkdir("f"))

	channel := new(inprocgrpc.Channel).WithCloner(sharing{})
	ts.Register(channel)
	own := Ydb_Topic_V1.NewTopicServiceClient(channel)
	res, err := own.CreateTopic(t.Context(), &Ydb_Topic.CreateTopicRequest{Path: "own"})
	wantStatus(t, Ydb.StatusIds_SUCCESS)(res, err)
	if got, want := ts.tree.used(), (usage{paths: 7, partitions: 11, shards: 14, bytes: ts.tree.used().bytes}); got != want {
		t.Errorf("the tree takes %+v, want %+v", got, want)
	}
	used := ts.tree.used()
	ts.stop()

	ts = start(t, o)
	if got := ts.tree.used(); got != used {
		t.Errorf("after a restart the tree takes %+v, want %+v", got, used)
	}
	wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(create("v", 1))
	wantStatus(t, Ydb.StatusIds_SUCCESS)(drop("own"))
	wantStatus(t, Ydb.StatusIds_SUCCESS)(drop("a/u"))
	wantStatus(t, Ydb.StatusIds_SUCCESS)(create("v", 6))
	wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(create("w", 1))
}

func TestTopicLimits(t *testing.T) {
	ts := start(t, Options{})
	create := func(change func(*Ydb_Topic.CreateTopicRequest)) (*Ydb_Topic.CreateTopicResponse, error) {
		req := &Ydb_Topic.CreateTopicRequest{Path: "t"}
		change(req)
		return ts.client.CreateTopic(t.Context(), req)
	}
	for name, change := range map[string]func(*Ydb_Topic.CreateTopicRequest){
		"name of a consumer": func(r *Ydb_Topic.CreateTopicRequest) {
			r.Consumers = []*Ydb_Topic.Consumer{{Name: strings.Repeat("c", 256)}}
		},
		"attributes of a consumer": func(r *Ydb_Topic.CreateTopicRequest) {
			r.Consumers = []*Ydb_Topic.Consumer{{Name: "c", Attributes: map[string]string{"_service_type": strings.Repeat("x", 10_240)}}}
		},
		"attributes": func(r *Ydb_Topic.CreateTopicRequest) {
			r.Attributes = make(map[string]string)
			for i := range 1000 {
				r.Attributes[fmt.Sprint("_abc_", i)] = "1234567"
			}
		},
		"codecs": func(r *Ydb_Topic.CreateTopicRequest) {
			r.SupportedCodecs = &Ydb_Topic.SupportedCodecs{Codecs: slices.Repeat([]int32{1}, 101)}
		},
		"codecs of a consumer": func(r *Ydb_Topic.CreateTopicRequest) {
			r.Consumers = []*Ydb_Topic.Consumer{{Name: "c", SupportedCodecs: &Ydb_Topic.SupportedCodecs{Codecs: slices.Repeat([]int32{1}, 101)}}}
		},
	} {
		res, err := create(change)
		if err != nil || res.GetOperation().GetStatus() != Ydb.StatusIds_BAD_REQUEST {
			t.Errorf("%s: %v, %v", name, res.GetOperation(), err)
		}
	}
	res, err := create(func(r *Ydb_Topic.CreateTopicRequest) { r.Path = strings.Repeat("d/", 32) + "t" })
	wantStatus(t, Ydb.StatusIds_SCHEME_ERROR)(res, err)
	res, err = create(func(r *Ydb_Topic.CreateTopicRequest) { r.Path = strings.Repeat("d/", 31) + "t" })
	wantStatus(t, Ydb.StatusIds_SUCCESS)(res, err)
}

// The cost of listing a directory depends only on its own entries.
func BenchmarkListDirectory(b *testing.B) {
	for _, others := range []int{10, 100_000} {
		b.Run(fmt.Sprint("others=", others), func(b *testing.B) {
			tr := newTree("/local", time.Now)
			for i := range others {
				tr.put(tr.nextEntry(fmt.Sprint("/local/other/", i)), usage{paths: 1})
			}
			for i := range 10 {
				tr.put(tr.nextEntry(fmt.Sprint("/local/d/", i)), usage{paths: 1})
			}
			for b.Loop() {
				if n := len(tr.children("/local/d")); n != 10 {
					b.Fatal(n)
				}
			}
		})
	}
}
