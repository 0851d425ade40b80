package cluster

import (
	"context"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/internal/ydb"
	"sqsgate/members"
)

// Beating lists the gateways that have shown a sign of life within the last minute and have not
// said that they go. None, without an error, where there is no log of gateways.
func Beating(ctx context.Context, topics Ydb_Topic_V1.TopicServiceClient, database, stateRoot string) ([]members.Member, error) {
	since := time.Now().Add(-recent)
	log := logPath(database, stateRoot)
	reader, err := ydb.OpenReader(ctx, topics, ydb.ReadRequest{Path: log, Since: since, Credit: credit})
	if ydb.Missing(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	start, end := reader.Bounds()
	if old, err := older(ctx, topics, log, start, end, since); err != nil || old || start >= end {
		return nil, err
	}
	var view members.View
	err = reader.Upto(end, func(m *ydb.Message) bool {
		r, err := members.Decode(m.Data)
		if err != nil || m.WriteTime < since.UnixMilli() {
			r = members.Record{} // it changes nothing
		}
		view.Apply(m.Offset, r)
		return true
	})
	if err != nil {
		return nil, err
	}
	return view.Members(), nil
}
