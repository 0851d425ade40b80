package topicclient

import (
	"bytes"
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
)

// FuzzReadResponse compares the decoder with the generated one. Malformed input must only not make it panic.
func FuzzReadResponse(f *testing.F) {
	written := timestamppb.New(time.UnixMilli(1_800_000_000_123))
	items := []*Ydb_Topic.MetadataItem{{Key: "__key", Value: []byte("g")}, {Key: "empty"}, {Value: []byte("no key")}}
	batches := []*Ydb_Topic.StreamReadMessage_ReadResponse_Batch{
		{ProducerId: "p", Codec: codec.Envelope, WrittenAt: written, WriteSessionMeta: map[string]string{"a": "b"}, MessageData: []*Ydb_Topic.StreamReadMessage_ReadResponse_MessageData{
			{SeqNo: 1 << 62, CreatedAt: written, Data: []byte("a"), UncompressedSize: 9, MessageGroupId: "p", MetadataItems: items},
			{Offset: 1 << 40, MetadataItems: []*Ydb_Topic.MetadataItem{items[2], items[1]}},
		}},
		{MessageData: []*Ydb_Topic.StreamReadMessage_ReadResponse_MessageData{{}}},
	}
	seed, err := proto.Marshal(&fromServer{Status: Ydb.StatusIds_SUCCESS, ServerMessage: &Ydb_Topic.StreamReadMessage_FromServer_ReadResponse{
		ReadResponse: &Ydb_Topic.StreamReadMessage_ReadResponse{BytesSize: 300, PartitionData: []*Ydb_Topic.StreamReadMessage_ReadResponse_PartitionData{
			{PartitionSessionId: 7, Batches: batches}, {Batches: batches[1:]}, {PartitionSessionId: 7, Batches: batches[:1]},
		}},
	}})
	testcheck.Must(f, err)
	f.Add(seed)
	if _, _, err := cutReadResponse(seed[:len(seed)-1]); err == nil {
		f.Error("a truncated response was accepted")
	}

	f.Fuzz(func(t *testing.T, encoded []byte) {
		_, _, _ = cutReadResponse(encoded)
		var want fromServer
		if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(encoded, &want) != nil {
			return
		}
		canonical, err := proto.Marshal(&want)
		testcheck.Must(t, err)
		got, _, err := cutReadResponse(canonical)
		testcheck.Must(t, err)
		if got.cost != want.GetReadResponse().GetBytesSize() {
			t.Errorf("got the cost %d for %v", got.cost, &want)
		}

		var record codec.Record
		for _, data := range want.GetReadResponse().GetPartitionData() {
			id := data.GetPartitionSessionId()
			for _, batch := range data.GetBatches() {
				for _, m := range batch.GetMessageData() {
					e := got.entries[id][0]
					got.entries[id] = got.entries[id][1:]
					seqNo, err := e.unpack(&record)
					testcheck.Must(t, err)
					sameBatch := record.ProducerID == batch.GetProducerId() && record.Codec == cmp.Or(batch.GetCodec(), codec.Raw) &&
						e.writtenAt == batch.GetWrittenAt().AsTime().UnixMilli()
					sameItems := slices.EqualFunc(record.Metadata, m.GetMetadataItems(), func(a codec.Item, b *Ydb_Topic.MetadataItem) bool {
						return a.Key == b.GetKey() && bytes.Equal(a.Value, b.GetValue())
					})
					if !sameBatch || !sameItems || e.encoded == nil || e.offset != m.GetOffset() || seqNo != m.GetSeqNo() || !bytes.Equal(record.Data, m.GetData()) {
						t.Errorf("got %+v and %+v for %v", e, record, batch)
					}
				}
			}
		}
	})
}
