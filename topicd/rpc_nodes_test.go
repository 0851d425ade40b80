package topicd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Coordination_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

func (ns *nodeServer) create(path string) (*Ydb_Coordination.CreateNodeResponse, error) {
	return ns.nodes.CreateNode(ns.t.Context(), &Ydb_Coordination.CreateNodeRequest{Path: path})
}

func TestNodeInTheTree(t *testing.T) {
	ns, ctx := startNodeServer(t, Options{}), t.Context()
	ok, schemeErr := wantStatus(t, Ydb.StatusIds_SUCCESS), wantStatus(t, Ydb.StatusIds_SCHEME_ERROR)
	var list Ydb_Scheme.ListDirectoryResult
	if err := ok(ns.ListDirectory(ctx, &Ydb_Scheme.ListDirectoryRequest{Path: "dir"})).GetResult().UnmarshalTo(&list); err != nil {
		t.Fatal(err)
	}
	if c := list.GetChildren(); len(c) != 1 || c[0].GetName() != "node" || c[0].GetType() != Ydb_Scheme.Entry_COORDINATION_NODE {
		t.Errorf("the directory has %v", c)
	}
	schemeErr(ns.create("dir"))
	schemeErr(ns.create("dir/node/below"))
	schemeErr(ns.CreateTopic(ctx, &Ydb_Topic.CreateTopicRequest{Path: testNode}))
	schemeErr(ns.DropTopic(ctx, &Ydb_Topic.DropTopicRequest{Path: testNode}))
	schemeErr(ns.MakeDirectory(ctx, &Ydb_Scheme.MakeDirectoryRequest{Path: testNode}))
	schemeErr(ns.RemoveDirectory(ctx, &Ydb_Scheme.RemoveDirectoryRequest{Path: testNode}))
	schemeErr(ns.RemoveDirectory(ctx, &Ydb_Scheme.RemoveDirectoryRequest{Path: "dir"}))
	schemeErr(ns.DropNode(ctx, &Ydb_Coordination.DropNodeRequest{Path: "dir"}))

	alter := func(cfg *Ydb_Coordination.Config) (*Ydb_Coordination.AlterNodeResponse, error) {
		return ns.AlterNode(ctx, &Ydb_Coordination.AlterNodeRequest{Path: testNode, Config: cfg})
	}
	ok(alter(&Ydb_Coordination.Config{SelfCheckPeriodMillis: 1, SessionGracePeriodMillis: 2}))
	ok(alter(&Ydb_Coordination.Config{SessionGracePeriodMillis: 3}))
	wantStatus(t, Ydb.StatusIds_BAD_REQUEST)(alter(&Ydb_Coordination.Config{Path: testNode}))
	var node Ydb_Coordination.DescribeNodeResult
	if err := ok(ns.DescribeNode(ctx, &Ydb_Coordination.DescribeNodeRequest{Path: testNode})).GetResult().UnmarshalTo(&node); err != nil {
		t.Fatal(err)
	}
	if want := (&Ydb_Coordination.Config{SelfCheckPeriodMillis: 1, SessionGracePeriodMillis: 3}); !proto.Equal(node.GetConfig(), want) {
		t.Errorf("the configuration is %v, want %v", node.GetConfig(), want)
	}
}

func TestNodeQuotas(t *testing.T) {
	ns := startNodeServer(t, Options{})
	for _, q := range []Quotas{{Paths: 2}, {Shards: 1}} {
		ns.control.SetQuotas(q)
		wantStatus(t, Ydb.StatusIds_PRECONDITION_FAILED)(ns.create("other"))
	}
	ns.control.SetQuotas(Quotas{Paths: 2, SchemaOperations: []RateLimit{{2, time.Hour}}})
	wantStatus(t, Ydb.StatusIds_SUCCESS)(ns.nodes.DropNode(t.Context(), &Ydb_Coordination.DropNodeRequest{Path: testNode}))
	wantStatus(t, Ydb.StatusIds_SUCCESS)(ns.create("other"))
	wantStatus(t, Ydb.StatusIds_OVERLOADED)(ns.create("other"))
}

func TestDroppedNodeLeavesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ns := startNodeServer(t, Options{})
		c, id := ns.member(""), ns.tree.get(testNode).id
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ns.nodes.DropNode(t.Context(), &Ydb_Coordination.DropNodeRequest{Path: testNode}))
		c.wantEnd(Ydb.StatusIds_UNAVAILABLE)
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ns.create(testNode))
		ns.session("session_id:1").wantEnd(Ydb.StatusIds_SESSION_EXPIRED)
		testcheck.Sleep(time.Minute)
		if err := ns.store.Records(id, func(key, _ []byte) error { t.Errorf("record %x is left", key); return nil }); err != nil {
			t.Error(err)
		}
	})
}

func TestSessionProtocolErrors(t *testing.T) {
	ns := startNodeServer(t, Options{})
	c := connectNode(t.Context(), t, ns.nodes, "ping{}")
	if m := <-c.inbox; m != nil || status.Code(c.err) != codes.InvalidArgument {
		t.Errorf("a stream that starts with a ping gets %v, %v", m, c.err)
	}
	for path, want := range map[string]Ydb.StatusIds_StatusCode{
		"": Ydb.StatusIds_BAD_REQUEST, "dir/node": Ydb.StatusIds_NOT_FOUND, "/local/dir": Ydb.StatusIds_NOT_FOUND,
	} {
		connectNode(t.Context(), t, ns.nodes, "session_start{path:'"+path+"'}").wantEnd(want)
	}
	for _, request := range []string{"", "pong{opaque:2}", "session_start{}"} {
		c := ns.session("").started()
		c.send(request)
		c.wantEnd(Ydb.StatusIds_BAD_REQUEST)
	}
}

// Clients of other nodes cannot use up the memory of the nodes in Options.State.
func TestNodePools(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ns := startNodeServer(t, Options{State: "/local/state"})
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ns.create("state/node"))
		other := ns.member("")
		own := connectNode(t.Context(), t, ns.nodes, "session_start{path:'/local/state/node' timeout_millis:3000}").started()
		synctest.Wait()
		ns.nodePools.other.budget.Max = 8 << 10
		ns.nodePools.other.responses.Add(nodeResponseBytes)
		create := func(c *nodeClient, name string) Ydb.StatusIds_StatusCode {
			return c.call("create_semaphore{name:'" + name + "' limit:1 data:'" + strings.Repeat("x", 4<<10) + "'}").GetCreateSemaphoreResult().GetStatus()
		}
		if a, b := create(other, "a"), create(other, "b"); a != Ydb.StatusIds_SUCCESS || b != Ydb.StatusIds_PRECONDITION_FAILED {
			t.Errorf("within the limit: %v; beyond it: %v", a, b)
		}
		other.send("describe_semaphore{name:'a'}")
		other.wantEnd(Ydb.StatusIds_OVERLOADED)
		create(own, "a")
		if m := own.call("describe_semaphore{name:'a'}"); m.GetDescribeSemaphoreResult().GetStatus() != Ydb.StatusIds_SUCCESS {
			t.Errorf("the node in the state directory responds with %v", m)
		}
	})
}

func TestNodeAccess(t *testing.T) {
	testsize.Slow(t)
	ts := start(t, Options{FS: vfs.NewMem(), User: "user", Password: "password", Private: "/local/state"})
	nodes := Ydb_Coordination_V1.NewCoordinationServiceClient(ts.conn)
	for _, path := range []string{"state/node", "node"} {
		wantStatus(t, Ydb.StatusIds_SUCCESS)(ts.CreateNode(t.Context(), &Ydb_Coordination.CreateNodeRequest{Path: path}))
	}
	const request = "session_start{path:'/local/node' timeout_millis:60000}"
	c := connectNode(t.Context(), t, nodes, request)
	if m := <-c.inbox; m != nil || status.Code(c.err) != codes.Unauthenticated {
		t.Errorf("a stream without a token gets %v, %v", m, c.err)
	}

	token, err := ts.auth.Login(t.Context(), ts.opts.User, ts.opts.Password)
	if err != nil {
		t.Fatal(err)
	}
	ctx := metadata.AppendToOutgoingContext(t.Context(), ticketHeader, token)
	connectNode(ctx, t, nodes, "session_start{path:'local/state/node'}").wantEnd(Ydb.StatusIds_UNAUTHORIZED)
	wantStatus(t, Ydb.StatusIds_UNAUTHORIZED)(nodes.DropNode(ctx, &Ydb_Coordination.DropNodeRequest{Path: "state/node"}))
	wantStatus(t, Ydb.StatusIds_UNAUTHORIZED)(nodes.CreateNode(ctx, &Ydb_Coordination.CreateNodeRequest{Path: "state/new"}))
	connectNode(ctx, t, nodes, request).started()
}
