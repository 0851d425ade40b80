package main

import (
	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
)

// startGroupWriter starts a writer for one group. YDB places a producer ID where sqsgate places the
// group of that name. Only one writer at a time can have the ID.
//
// Before YDB 26.3, such a writer can crash a YDB node during a split; see docs/ydb.md#versions.
func startGroupWriter(db *ydb.Driver, topic, group string) (*topicwriter.Writer, error) {
	return db.Topic().StartWriter(topic,
		topicoptions.WithWriterProducerID(group),
		topicoptions.WithWriterCodec(topictypes.CodecRaw),
		topicoptions.WithWriterWaitServerAck(true),
	)
}

// startKeyedWriter starts a writer for any number of groups. The topic must have autopartitioning,
// because the writer compares the hash of each message's key with the key ranges.
func startKeyedWriter(db *ydb.Driver, topic string) (*topicwriter.Writer, error) {
	return db.Topic().StartWriter(topic,
		topicoptions.WithWriteToManyPartitions(topicoptions.WithWriterPartitionByKey(md5Chooser{})),
		topicoptions.WithWriterCodec(topictypes.CodecRaw),
		topicoptions.WithWriterWaitServerAck(true),
	)
}
