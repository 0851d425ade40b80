package topicd

import (
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

func TestRestrict(t *testing.T) {
	const (
		success = Ydb.StatusIds_SUCCESS
		denied  = Ydb.StatusIds_UNAUTHORIZED
		missing = Ydb.StatusIds_SCHEME_ERROR
	)
	control := NewControl()
	virtual(t, Options{Control: control}, func(t *testing.T, ts *testServer) {
		ctx := t.Context()
		statusOf := func(response interface {
			GetOperation() *Ydb_Operations.Operation
		}, err error,
		) Ydb.StatusIds_StatusCode {
			if err != nil {
				t.Fatal(err)
			}
			return response.GetOperation().GetStatus()
		}
		calls := map[string]func(path string) Ydb.StatusIds_StatusCode{
			"create": func(path string) Ydb.StatusIds_StatusCode {
				return statusOf(ts.client.CreateTopic(ctx, &Ydb_Topic.CreateTopicRequest{Path: path}))
			},
			"describe": func(path string) Ydb.StatusIds_StatusCode {
				return statusOf(ts.client.DescribeTopic(ctx, &Ydb_Topic.DescribeTopicRequest{Path: path}))
			},
			"drop": func(path string) Ydb.StatusIds_StatusCode {
				return statusOf(ts.client.DropTopic(ctx, &Ydb_Topic.DropTopicRequest{Path: path}))
			},
			"write": func(path string) Ydb.StatusIds_StatusCode {
				_, response := ts.openWriter(t, &Ydb_Topic.StreamWriteMessage_InitRequest{Path: path, ProducerId: "p"})
				return response.GetStatus()
			},
		}

		ts.createTopic(t, "granted/below/old", 1)
		ts.createTopic(t, "other/old", 1)
		control.Restrict(
			Grant{Connect, "/local"},
			Grant{CreateQueue, "/local/granted"},
			Grant{DescribeSchema, "/local/granted"},
		)

		for _, step := range []struct {
			call, path string
			want       Ydb.StatusIds_StatusCode
		}{
			{"describe", "granted/below/old", success}, // Permissions are inherited.
			{"write", "granted/below/old", denied},
			{"drop", "granted/below/old", denied},
			{"describe", "other/old", missing},
			{"create", "other/new", denied},
			{"create", "absent/new", denied},
			{"create", "granted/dir/new", success}, // The missing directory needs no permission.
			{"write", "granted/dir/new", success},  // The user owns the topic.
			{"drop", "granted/dir/new", success},
		} {
			if got := calls[step.call](step.path); got != step.want {
				t.Errorf("%s %s: %v, want %v", step.call, step.path, got, step.want)
			}
		}
	})
}
