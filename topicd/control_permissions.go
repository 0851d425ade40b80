package topicd

import (
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
)

// Permission is the name of one of YDB's access rights.
type Permission string

// The permissions that the calls of this server need on a cluster.
const (
	Connect         Permission = "ydb.database.connect"
	DescribeSchema  Permission = "ydb.granular.describe_schema"
	CreateDirectory Permission = "ydb.granular.create_directory"
	CreateQueue     Permission = "ydb.granular.create_queue"
	CreateTable     Permission = "ydb.granular.create_table"
	AlterSchema     Permission = "ydb.granular.alter_schema"
	RemoveSchema    Permission = "ydb.granular.remove_schema"
	SelectRow       Permission = "ydb.granular.select_row"
	UpdateRow       Permission = "ydb.granular.update_row"
	EraseRow        Permission = "ydb.granular.erase_row"
)

// Grant gives a permission on an absolute path and on everything below it.
type Grant struct {
	Permission Permission
	Path       string
}

// Restrict treats all callers as one new user, who has only these grants, until undo is called. The entries that exist
// belong to another user. The new user owns the entries that are created later, and has every permission on them.
// The Control must be attached to a server.
//
// Source, in stable-26-1: ydb/library/aclib/aclib.cpp, CheckAccess; ydb/core/tx/tx_proxy/schemereq.cpp and
// describe.cpp; ydb/services/lib/actors/pq_schema_actor.h; ydb/services/persqueue_v1/actors/write_session_actor.cpp
// and read_init_auth_actor.cpp; ydb/services/kesus/grpc_service.cpp.
func (c *Control) Restrict(grants ...Grant) (undo func()) {
	s := c.server.Load()
	s.tree.mu.RLock()
	user := restrictedUser{tree: s.tree, grants: slices.Clone(grants), lastForeignID: s.tree.lastID}
	s.tree.mu.RUnlock()

	return c.Intercept(func(p Passing) Fault {
		if p.Direction != FromClient {
			return Fault{}
		}
		fault := user.authorize(p)
		if !fault.passes() {
			c.hit("Restrict", p.Method, p.Path)
		}
		return fault
	})
}

// restrictedUser is the caller under Control.Restrict.
type restrictedUser struct {
	tree          *tree
	grants        []Grant
	lastForeignID uint64 // the user owns the entries with higher IDs
}

// has reports whether the user has the permission on a path. It is true for a missing path, so that the server
// reports that path as missing.
func (u restrictedUser) has(permission Permission, path string) bool {
	e := u.tree.get(path)
	if e == nil || e.id > u.lastForeignID {
		return true
	}
	applies := func(g Grant) bool { return g.Permission == permission && below(path, g.Path) }
	return slices.ContainsFunc(u.grants, applies)
}

// require denies a call unless the user has the permission on the path.
func (u restrictedUser) require(permission Permission, path string) Fault {
	if u.has(permission, path) {
		return Fault{}
	}
	return Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
}

// requireToCreate checks the permission on the nearest existing directory above a new entry. The directories
// between them need no permission.
func (u restrictedUser) requireToCreate(permission Permission, path string) Fault {
	if !below(path, u.tree.root) || path == u.tree.root {
		return Fault{} // The server rejects the path.
	}
	dir := parentOf(path)
	for dir != u.tree.root && u.tree.get(dir) == nil {
		dir = parentOf(dir)
	}
	return u.require(permission, dir)
}

// requireOfTopic is like require, but reports a topic that the user may not describe as missing.
func (u restrictedUser) requireOfTopic(permission Permission, path string) Fault {
	if !u.has(DescribeSchema, path) {
		return Fault{Status: Ydb.StatusIds_SCHEME_ERROR}
	}
	return u.require(permission, path)
}

// authorize returns the response to a client's message that the user may not send.
func (u restrictedUser) authorize(p Passing) Fault {
	if p.Method != "Login" && !u.has(Connect, u.tree.root) {
		return Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
	}

	switch p.Method {
	case "MakeDirectory":
		return u.requireToCreate(CreateDirectory, p.Path)
	case "CreateTopic":
		return u.requireToCreate(CreateQueue, p.Path)
	case "CreateNode":
		return u.requireToCreate(CreateTable, p.Path)
	case "ListDirectory", "DescribePath", "DescribeTable", "DescribeNode":
		return u.require(DescribeSchema, p.Path)
	case "DescribeTopic", "DescribeConsumer", "DescribePartition":
		return u.requireOfTopic(DescribeSchema, p.Path)
	case "AlterTopic":
		return u.requireOfTopic(AlterSchema, p.Path)
	case "DropTopic":
		return u.requireOfTopic(RemoveSchema, p.Path)
	case "AlterNode":
		return u.require(AlterSchema, p.Path)
	case "RemoveDirectory", "DropNode":
		return u.require(RemoveSchema, p.Path)
	case "StreamWrite":
		return u.require(UpdateRow, p.Path)
	case "StreamRead", "CommitOffset":
		return u.require(SelectRow, p.Path)
	}

	if request, ok := p.Message.(*sessionRequest); ok {
		return u.authorizeSession(request, p.Path)
	}
	return Fault{}
}

// authorizeSession checks a request of a coordination session. The denial of an acquire or a describe request is its
// result, and the session continues, as on a cluster. Any other denial ends the stream.
func (u restrictedUser) authorizeSession(request *sessionRequest, node string) Fault {
	const denied = Ydb.StatusIds_UNAUTHORIZED
	reads := u.has(SelectRow, node)
	writes := u.has(UpdateRow, node)

	switch {
	case request.GetSessionStart() != nil && !reads && !writes:
		return u.require(EraseRow, node)
	case request.GetAcquireSemaphore() != nil && !writes:
		result := &Ydb_Coordination.SessionResponse_AcquireSemaphoreResult{
			ReqId: request.GetAcquireSemaphore().GetReqId(), Status: denied,
		}
		return Fault{Response: &Ydb_Coordination.SessionResponse{
			Response: &Ydb_Coordination.SessionResponse_AcquireSemaphoreResult_{AcquireSemaphoreResult: result},
		}}
	case request.GetDescribeSemaphore() != nil && !reads:
		result := &Ydb_Coordination.SessionResponse_DescribeSemaphoreResult{
			ReqId: request.GetDescribeSemaphore().GetReqId(), Status: denied,
		}
		return Fault{Response: &Ydb_Coordination.SessionResponse{
			Response: &Ydb_Coordination.SessionResponse_DescribeSemaphoreResult_{DescribeSemaphoreResult: result},
		}}
	case request.GetReleaseSemaphore() != nil, request.GetCreateSemaphore() != nil, request.GetUpdateSemaphore() != nil:
		return u.require(UpdateRow, node)
	case request.GetDeleteSemaphore() != nil:
		return u.require(EraseRow, node)
	}
	return Fault{}
}
