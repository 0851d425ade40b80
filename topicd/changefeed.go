package topicd

import (
	"context"
	"encoding/binary"
	"maps"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// The server has no real tables, so these two names replace the statements that create and fill a changefeed. A
// YDB cluster supports neither.
const (
	// ChangefeedAttribute is a topic attribute. CreateTopic of "table/feed" with the value "true" creates a
	// changefeed, and the table if it does not exist. AlterTopic with the value "drop" drops the changefeed, and
	// the table with its last one.
	ChangefeedAttribute = "_topicd_changefeed"
	// ChangefeedProducer is the prefix of the only producer ids that may write to a changefeed.
	ChangefeedProducer = "topicd-changefeed"
)

// takeChangefeedAttribute turns the attribute of a create request into the setting.
func (c *topicConfig) takeChangefeedAttribute() error {
	value, ok := c.Attributes[ChangefeedAttribute]
	if !ok {
		return nil
	}
	if value != "true" {
		return badRequest("attribute %s must be \"true\", got %q", ChangefeedAttribute, value)
	}
	c.Changefeed = true
	c.Attributes = maps.Clone(c.Attributes)
	delete(c.Attributes, ChangefeedAttribute)
	return nil
}

// missingParents returns the entries above a new topic that do not exist: directories, and the table of a
// changefeed. The caller holds the tree's gate.
func (s *Server) missingParents(path string, cfg *topicConfig) (newDirectories, error) {
	parent := parentOf(path)
	if !cfg.Changefeed {
		return s.missingDirectories(parent)
	}
	if e := s.tree.get(parent); e != nil {
		if !e.table {
			return newDirectories{}, schemeError("path %q is not a table: the path of a changefeed is TABLE/NAME", parent)
		}
		return newDirectories{}, nil
	}
	fresh, err := s.missingDirectories(parentOf(parent))
	if err != nil {
		return newDirectories{}, err
	}
	table := s.tree.nextEntry(parent)
	table.table = true
	err = fresh.add(table)
	return fresh, err
}

// checkChangefeedAlter rejects what YDB does not let AlterTopic change in a changefeed
// (ydb/core/persqueue/public/schema/alter_topic.cpp; in stable releases, pq_schema_actor.cpp).
func (r *rules) checkChangefeedAlter(old *topicConfig, req *Ydb_Topic.AlterTopicRequest) error {
	resizes := req.SetPartitionWriteSpeedBytesPerSecond != nil || req.SetPartitionWriteBurstBytes != nil || req.SetRetentionStorageMb != nil
	if resizes && r.fixedChangefeeds {
		return errChangefeedAlter()
	}
	strategy := req.GetAlterPartitioningSettings().GetAlterAutoPartitioningSettings().GetSetStrategy()
	enables := !old.autoPartitioned() && strategy > Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_DISABLED
	if enables || len(req.GetAlterAttributes()) > 0 || req.GetSetSupportedCodecs() != nil {
		return errChangefeedAlter()
	}
	return nil
}

func errChangefeedAlter() error { return badRequest("Full alter of cdc stream is forbidden") }

// checkWriter rejects a write session on a changefeed, which YDB does not treat as a topic
// (ydb/services/persqueue_v1/actors/persqueue_utils.cpp).
func (t *topic) checkWriter(producer string) error {
	if t.config.Load().Changefeed && !strings.HasPrefix(producer, ChangefeedProducer) {
		return schemeError("item '%s' is not a topic", t.entry.path)
	}
	return nil
}

// tableKeyRange returns the key range of partition i of a changefeed that has n partitions and no auto-partitioning.
// YDB reports the bounds of the table's shards there. This table has a Uint64 key and is divided at 1000, 2000 and
// so on. Source: ydb/core/tx/schemeshard/schemeshard__operation_create_pq.cpp, CreatePersQueueGroup.
func tableKeyRange(i, n int) *Ydb_Topic.PartitionKeyRange {
	const keysPerShard = 1000
	if n == 1 {
		return nil
	}
	bounds := new(Ydb_Topic.PartitionKeyRange)
	if i > 0 {
		bounds.FromBound = tableKey(uint64(i) * keysPerShard)
	}
	if i < n-1 {
		bounds.ToBound = tableKey(uint64(i+1) * keysPerShard)
	}
	return bounds
}

// tableKey serializes a key of one Uint64 column as the number of cells, the size of the cell and its value. All
// three are little-endian, so the byte order of keys is not their numeric order.
func tableKey(value uint64) []byte {
	key := binary.LittleEndian.AppendUint16(nil, 1)
	key = binary.LittleEndian.AppendUint32(key, 8)
	return binary.LittleEndian.AppendUint64(key, value)
}

// CreateChangefeed creates the changefeed "table/feed", and the table if it does not exist.
func (c *Control) CreateChangefeed(path string, partitions int64) error {
	s := c.server.Load()
	if s == nil {
		return errNoServer
	}
	return s.createTopic(context.Background(), &Ydb_Topic.CreateTopicRequest{
		Path: path, Attributes: map[string]string{ChangefeedAttribute: "true"},
		PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions},
	})
}

// DropChangefeed drops a changefeed, and its table if that has no other.
func (c *Control) DropChangefeed(path string) error {
	s, _, err := c.topic(path)
	if err != nil {
		return err
	}
	return s.alterTopic(context.Background(), &Ydb_Topic.AlterTopicRequest{
		Path: path, AlterAttributes: map[string]string{ChangefeedAttribute: "drop"},
	})
}

// AppendChangefeed appends records to a partition of a changefeed, as changes of its table would. It returns
// when they are durable.
func (c *Control) AppendChangefeed(path string, partition int64, records ...[]byte) error {
	s, t, err := c.topic(path)
	if err != nil {
		return err
	}
	session := newWriteSession(t, s.sessionID(""))
	session.part = t.partition(partition)
	if session.part == nil {
		return errNoPartition(t, partition)
	}
	req := &Ydb_Topic.StreamWriteMessage_WriteRequest{Codec: int32(Ydb_Topic.Codec_CODEC_RAW)}
	for i, data := range records {
		req.Messages = append(req.Messages, &Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{
			SeqNo: int64(i + 1), CreatedAt: timestamppb.Now(), Data: data, UncompressedSize: int64(len(data)),
		})
	}
	if err := session.write(context.Background(), req); err != nil {
		return err
	}
	select {
	case <-session.wake:
		return nil
	case <-session.ending:
		return session.endErr
	case <-s.store.Failed():
		return s.store.Err()
	}
}
