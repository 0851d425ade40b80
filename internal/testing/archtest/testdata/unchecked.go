// Package unchecked breaks each rule of the contract with YDB, for TestYDBContract.
package unchecked

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3/topic"
)

type located interface {
	GetPartitionLocation() *Ydb_Topic.PartitionLocation
}

func describe(topics Ydb_Topic_V1.TopicServiceClient, req *Ydb_Topic.DescribeConsumerRequest) {
	_, _ = topics.DescribeConsumer(context.Background(), req)
	_ = req.GetPath()
}

func read(topic *Ydb_Topic.DescribeTopicResult, result *Ydb_Topic.DescribeConsumerResult, message *Ydb_Topic.StreamReadMessage_FromServer) {
	for _, p := range result.GetPartitions() {
		_ = p.GetParentPartitionIds()
		_ = p.Active
		_ = p.GetChildPartitionIds
		_ = located(p).GetPartitionLocation()
	}
	consumer := result.GetConsumer()
	_ = consumer.GetImportant()
	_ = topic.Partitions
	switch message.ServerMessage.(type) {
	case *Ydb_Topic.StreamReadMessage_FromServer_UpdateTokenResponse:
	}
}

type embedding struct{ *Ydb_Topic.PartitionLocation }

type defined Ydb_Topic.PartitionLocation

func readIndirectly(result *Ydb_Topic.DescribeConsumerResult, e embedding, d *defined, client sdk.Client) {
	var consumer = result.GetConsumer()
	_ = consumer.GetAttributes()
	_ = e.NodeId
	_ = d.Generation
	_, _ = client.DescribeTopicConsumer(context.Background(), "topic", "consumer")
}
