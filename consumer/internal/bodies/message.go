package bodies

import (
	"bytes"
	"strings"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/ydb"
)

// MessageOverhead and itemOverhead are the memory that a message and each of its metadata items use
// in addition to their contents, in bytes.
const (
	MessageOverhead = 256
	itemOverhead    = 96
)

// Size returns the memory that a message uses, in bytes.
func Size(m *ydb.Message) int64 {
	n := int64(len(m.Data)) + MessageOverhead
	for _, item := range m.Metadata {
		n += int64(len(item.GetKey())+len(item.GetValue())) + itemOverhead
	}
	return n
}

// Detach returns a copy of m that shares no memory with the response it came in.
func Detach(m *ydb.Message) ydb.Message {
	c := *m
	c.Data = bytes.Clone(m.Data)
	c.ProducerID = strings.Clone(m.ProducerID)
	c.Metadata = make([]*Ydb_Topic.MetadataItem, len(m.Metadata))
	items := make([]Ydb_Topic.MetadataItem, len(m.Metadata))
	for i, item := range m.Metadata {
		items[i].Key = item.GetKey()
		items[i].Value = bytes.Clone(item.GetValue())
		c.Metadata[i] = &items[i]
	}
	return c
}
