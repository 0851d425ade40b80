package teststack

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
)

// TextRecord returns the record of a Topic API writer. metadata has pairs of a key and a value.
func TextRecord(body string, metadata ...string) codec.Record {
	r := codec.Record{Codec: codec.Raw, Data: []byte(body)}
	for pair := range slices.Chunk(metadata, 2) {
		r.Metadata = append(r.Metadata, codec.Item{Key: pair[0], Value: []byte(pair[1])})
	}
	return r
}

// GzipRecord returns a record with the compressed data.
func GzipRecord(t *testing.T, data []byte) codec.Record {
	t.Helper()
	var out bytes.Buffer
	w, err := gzip.NewWriterLevel(&out, gzip.BestSpeed)
	testcheck.Must(t, err)
	_, err = w.Write(data)
	testcheck.Must(t, err)
	testcheck.Must(t, w.Close())
	return codec.Record{Codec: codec.Gzip, Data: out.Bytes()}
}

// NumberedRecords returns records with the bodies "m<from>" to "m<to-1>", padded to a size.
func NumberedRecords(from, to, size int) (records []codec.Record) {
	for i := from; i < to; i++ {
		body := fmt.Sprint("m", i)
		records = append(records, codec.Record{Codec: codec.Raw, Data: []byte(body + strings.Repeat(" ", max(0, size-len(body))))})
	}
	return records
}

// WriteRecords stores records as a Topic API writer does. The producer ID may be empty.
func (s *Stack) WriteRecords(path string, partition int64, producer string, records ...codec.Record) {
	s.T.Helper()
	testserver.Write(s.T, s.Conn, path, partition, producer, records...)
}

// ReadRecords returns what a Topic API reader gets from a partition.
func (s *Stack) ReadRecords(path string, partition int64) []ydb.Message {
	s.T.Helper()
	r, err := ydb.OpenReader(s.T.Context(), s.Conn.Topics(), ydb.ReadRequest{Path: path, Partition: partition, Credit: 1 << 20})
	testcheck.Must(s.T, err)
	defer r.Close()
	_, end := r.Bounds()
	var all []ydb.Message
	for int64(len(all)) < end {
		messages, cost, err := r.Read()
		testcheck.Must(s.T, err)
		all = append(all, messages...)
		r.Grant(cost)
	}
	return all
}

// StoredBodies reads a topic through a connection that belongs to no gateway.
func (f *Fleet) StoredBodies(path string) (bodies []string) {
	topics := f.Server.Conn.Topics()
	d, err := ydb.Describe(f.T.Context(), topics, ydb.DescribeRequest{Path: path})
	testcheck.Must(f.T, err)
	for _, p := range d.Partitions {
		err := ydb.SourceOf(topics, path, p.ID).Tail(f.T.Context(), 0, time.UnixMilli(0), func(m *ydb.Message) { bodies = append(bodies, string(m.Data)) })
		testcheck.Must(f.T, err)
	}
	return bodies
}

// WantStored compares the bodies in the topic of a queue. Only those with the same first letter must be in order.
func (f *Fleet) WantStored(queue string, want ...string) {
	f.T.Helper()
	got := f.StoredBodies("/local/" + queue)
	slices.SortStableFunc(got, func(a, b string) int { return strings.Compare(a[:1], b[:1]) })
	if !slices.Equal(got, want) {
		f.T.Errorf("%s has %q, want %q", queue, got, want)
	}
}
