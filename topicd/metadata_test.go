package topicd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/testing/testsize"
)

// The session metadata and the producer ID are stored with every message, so they are bounded and count towards
// the request size. Otherwise a small request could expand to gigabytes.
func TestSessionMetadata(t *testing.T) {
	ts := start(t, Options{})
	ts.createTopic(t, "t", 1)
	meta := func(items, size int) map[string]string {
		m := make(map[string]string, items)
		for i := range items {
			key := fmt.Sprintf("%04d", i)
			m[key] = strings.Repeat("x", max(0, size/items-len(key)))
		}
		return m
	}
	for name, init := range map[string]*writeInit{
		"large metadata":  {Path: "t", ProducerId: "p", WriteSessionMeta: meta(1, maxMetadataBytes+1)},
		"many items":      {Path: "t", ProducerId: "p", WriteSessionMeta: meta(maxMetadataItems+1, 0)},
		"large producer":  {Path: "t", ProducerId: strings.Repeat("p", maxProducerBytes+1)},
		"large, no owner": {Path: "t", WriteSessionMeta: meta(1, 1<<20)},
	} {
		if _, m := ts.openWriter(t, init); m.GetStatus() != Ydb.StatusIds_BAD_REQUEST {
			t.Errorf("%s: %v", name, m.GetStatus())
		}
	}
	init := &writeInit{Path: "t", ProducerId: strings.Repeat("p", maxProducerBytes), WriteSessionMeta: meta(maxMetadataItems, maxMetadataBytes)}
	w, m := ts.openWriter(t, init)
	if m.GetStatus() != Ydb.StatusIds_SUCCESS {
		t.Fatal(m)
	}
	w.request(1, message(1, "a"), message(2, "b"))
	w.acks()
	many := make([]*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData, 5000) // 250 MB of metadata
	for i := range many {
		many[i] = message(int64(3+i), "")
	}
	w.request(1, many...)
	w.wantEnd(Ydb.StatusIds_BAD_REQUEST, "bad write request")

	s := newWriteSession(nil, "")
	if err := s.setMeta(meta(10, 500)); err != nil || s.metaBytes != 500+10*itemBytes {
		t.Errorf("500 bytes in 10 items count %d (%v)", s.metaBytes, err)
	}
}

// Empty items count towards the limit.
func TestManyMetadataItems(t *testing.T) {
	ts := start(t, Options{})
	ts.createTopic(t, "t", 1)
	items := func(n int) []*Ydb_Topic.MetadataItem {
		out := make([]*Ydb_Topic.MetadataItem, n)
		for i := range out {
			out[i] = new(Ydb_Topic.MetadataItem)
		}
		return out
	}
	w := ts.mustWriter(t, "t", "p", 0)
	m := message(1, "a")
	m.MetadataItems = items(maxMetadataItems)
	w.request(1, m)
	w.acks()
	m = message(2, "b")
	m.MetadataItems = items(maxMetadataItems + 1)
	w.request(1, m)
	w.wantEnd(Ydb.StatusIds_BAD_REQUEST, "metadata is limited to 1000 items")
}

// The size limit of a response covers all its contents, whether they come from the store or from memory.
func TestResponsesCountMetadata(t *testing.T) {
	testsize.Slow(t)
	for name, o := range map[string]Options{"memory": {TailBytes: 64 << 20}, "store": {TailBytes: 1}} {
		ts := start(t, o)
		ts.createTopic(t, "t", 1)
		w := ts.mustWriter(t, "t", "p", 0)
		const messages = 4000
		for from := 0; from < messages; from += 100 {
			batch := make([]*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData, 100)
			for i := range batch {
				batch[i] = message(int64(1+from+i), "")
				batch[i].MetadataItems = []*Ydb_Topic.MetadataItem{{Key: "k", Value: make([]byte, 4000)}}
			}
			w.request(1, batch...)
			w.acks()
		}
		r := ts.mustReader(t, "t", "", 0)
		r.accept(0)
		r.credit(1 << 40)
		for n := 0; n < messages; {
			resp := r.recv().GetReadResponse()
			if resp == nil {
				continue
			}
			if size := proto.Size(resp); size > maxResponseBytes+8<<10 {
				t.Errorf("%s: a response of %d bytes", name, size)
			}
			for _, p := range resp.GetPartitionData() {
				for _, b := range p.GetBatches() {
					n += len(b.GetMessageData())
				}
			}
		}
	}
}
