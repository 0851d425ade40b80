package topicd

import (
	"sync/atomic"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Scheme"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
)

// SkipChanges responds with SUCCESS to the next count calls of DropTopic, AlterTopic and RemoveDirectory, and does
// not apply them. Some builds of YDB do so with a topic that is under another operation, such as a split. The path is
// a scope as for Stall, and undo cancels what is left of the fault.
// Source: ydb/core/persqueue/public/schema/schema_operation.cpp.
func (c *Control) SkipChanges(path string, count int) (undo func()) {
	return c.interceptChanges("SkipChanges", path, count, func(success proto.Message) Fault { return Fault{Response: success} })
}

// FailChangeLookups responds with SCHEME_ERROR to the next count calls of DropTopic, AlterTopic and RemoveDirectory,
// although the path exists. The newest code of YDB does so with a topic when it cannot reach the scheme board. The path
// is a scope as for Stall, and undo cancels what is left of the fault.
// Source: ydb/core/persqueue/public/schema/drop_topic_operation.cpp and alter_topic_operation.cpp, Handle.
func (c *Control) FailChangeLookups(path string, count int) (undo func()) {
	return c.interceptChanges("FailChangeLookups", path, count, func(proto.Message) Fault { return Fault{Status: Ydb.StatusIds_SCHEME_ERROR} })
}

// DenyDirectory responds with UNAUTHORIZED to ListDirectory and DescribePath for a directory and everything below it,
// until undo is called. The directory still appears in the listing of its parent, and the topic calls still work.
// Source: ydb/core/tx/tx_proxy/describe.cpp, TDescribeReq::Handle.
func (c *Control) DenyDirectory(path string) (undo func()) {
	return c.Intercept(func(p Passing) Fault {
		switch p.Message.(type) {
		case *Ydb_Scheme.ListDirectoryRequest, *Ydb_Scheme.DescribePathRequest:
			if c.covers(path, p.Path) {
				c.hit("DenyDirectory", p.Method, p.Path)
				return Fault{Status: Ydb.StatusIds_UNAUTHORIZED}
			}
		}
		return Fault{}
	})
}

// interceptChanges applies a fault to the next count drops and alters in the scope. fault receives the call's
// response for a success.
func (c *Control) interceptChanges(name, scope string, count int, fault func(success proto.Message) Fault) (undo func()) {
	var calls atomic.Int64
	return c.Intercept(func(p Passing) Fault {
		success := successOfChange(p.Message)
		if success == nil || !c.covers(scope, p.Path) {
			return Fault{}
		}
		if calls.Add(1) > int64(count) {
			return Fault{}
		}
		c.hit(name, p.Method, p.Path)
		return fault(success)
	})
}

// successOfChange returns the successful response to a drop or an alter, and nil for any other message.
func successOfChange(request proto.Message) proto.Message {
	switch request.(type) {
	case *Ydb_Topic.DropTopicRequest:
		return &Ydb_Topic.DropTopicResponse{Operation: operation(&Ydb_Topic.DropTopicResult{}, nil)}
	case *Ydb_Topic.AlterTopicRequest:
		return &Ydb_Topic.AlterTopicResponse{Operation: operation(&Ydb_Topic.AlterTopicResult{}, nil)}
	case *Ydb_Scheme.RemoveDirectoryRequest:
		return &Ydb_Scheme.RemoveDirectoryResponse{Operation: operation(nil, nil)}
	}
	return nil
}
