package topicd

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Table_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Table"
	"google.golang.org/grpc"
)

// describeTable returns the changefeeds of a table, which has no columns here. It is the only way to find them:
// ListDirectory shows no children of a table. As in YDB, the session id is ignored
// (ydb/core/grpc_services/rpc_describe_table.cpp).
//
// Errors: SCHEME_ERROR when there is no such table.
func (s *Server) describeTable(ctx context.Context, req *Ydb_Table.DescribeTableRequest) (*Ydb_Table.DescribeTableResponse, error) {
	var result *Ydb_Table.DescribeTableResult
	err := s.unary(ctx, "DescribeTable", func(ctx context.Context) error {
		path, err := s.topicPath(ctx, req.GetPath())
		if err != nil {
			return err
		}
		e := s.tree.get(path)
		if e == nil || !e.table {
			return schemeError("path %q does not exist or is not a table", path)
		}
		result = &Ydb_Table.DescribeTableResult{Self: e.scheme()}
		for _, feed := range s.tree.children(path) {
			result.Changefeeds = append(result.Changefeeds, &Ydb_Table.ChangefeedDescription{
				Name: leafOf(feed.path), Mode: Ydb_Table.ChangefeedMode_MODE_UPDATES,
				Format: Ydb_Table.ChangefeedFormat_FORMAT_JSON, State: Ydb_Table.ChangefeedDescription_STATE_ENABLED,
			})
		}
		return nil
	})
	return &Ydb_Table.DescribeTableResponse{Operation: operation(result, err)}, nil
}

// tableService is the Table service with only DescribeTable and the methods of a session pool.
func tableService() *grpc.ServiceDesc {
	return &grpc.ServiceDesc{
		ServiceName: Ydb_Table_V1.TableService_ServiceDesc.ServiceName, HandlerType: (*any)(nil),
		Methods: []grpc.MethodDesc{
			unaryMethod(Ydb_Table_V1.TableService_DescribeTable_FullMethodName, (*Server).describeTable),
			unaryMethod(Ydb_Table_V1.TableService_CreateSession_FullMethodName, (*Server).createTableSession),
			unaryMethod(Ydb_Table_V1.TableService_KeepAlive_FullMethodName, (*Server).keepTableSession),
			unaryMethod(Ydb_Table_V1.TableService_DeleteSession_FullMethodName, (*Server).deleteTableSession),
		},
	}
}
