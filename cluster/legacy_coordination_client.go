package cluster

import (
	"reflect"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Coordination_V1"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"google.golang.org/grpc"
)

// This file is needed by Go programs written for release 0.2, which had no Options.Coordination.

// coordinationOf returns a coordination client on the connection of a generated topic client, or
// nil for any other client. It keeps programs working that do not set Options.Coordination. The
// generated type has no accessor for its connection, so the field is read by reflection.
func coordinationOf(topics Ydb_Topic_V1.TopicServiceClient) Ydb_Coordination_V1.CoordinationServiceClient {
	if reflect.TypeOf(topics) != reflect.TypeOf(Ydb_Topic_V1.NewTopicServiceClient(nil)) {
		return nil
	}
	field := reflect.ValueOf(topics).Elem().Field(0)
	conn, ok := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Interface().(grpc.ClientConnInterface)
	if !ok {
		return nil
	}
	return Ydb_Coordination_V1.NewCoordinationServiceClient(conn)
}
