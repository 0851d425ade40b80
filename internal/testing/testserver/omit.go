package testserver

import (
	"slices"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/topicd"
)

// OmitMessages makes reads skip the messages that omit selects, in the topics whose path has the prefix. The messages
// stay stored and the partition's start does not move, as when YDB hides or compacts them.
func OmitMessages(c *topicd.Control, prefix string, omit func(offset int64, data []byte) bool) (undo func()) {
	omitted := func(m *Ydb_Topic.StreamReadMessage_ReadResponse_MessageData) bool {
		return omit(m.GetOffset(), m.GetData())
	}

	return c.Intercept(func(p topicd.Passing) topicd.Fault {
		response, _ := p.Message.(*Ydb_Topic.StreamReadMessage_FromServer)
		if response.GetReadResponse() == nil || !strings.HasPrefix(p.Path, prefix) {
			return topicd.Fault{}
		}

		response = proto.CloneOf(response)
		for _, data := range response.GetReadResponse().GetPartitionData() {
			for _, batch := range data.GetBatches() {
				batch.MessageData = slices.DeleteFunc(batch.MessageData, omitted)
			}
		}
		return topicd.Fault{Response: response}
	})
}

// HideBelow makes reads skip the messages below an offset, as OmitMessages does.
func HideBelow(c *topicd.Control, prefix string, first int64) (undo func()) {
	return OmitMessages(c, prefix, func(offset int64, _ []byte) bool { return offset < first })
}
