package topicclient

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"sqsgate/codec"
)

// The generated code allocates about ten objects for each message of a read response, which would be most of a Reader's
// work. This file reads those responses with one allocation for each message. The numbers are those of ydb_topic.proto.
const (
	fieldReadResponse = 4 // of FromServer

	fieldPartitionData, fieldBytesSize = 1, 2 // of ReadResponse
	fieldSessionID, fieldBatches       = 1, 2 // of PartitionData

	fieldMessageData, fieldProducerID, fieldCodec, fieldWrittenAt = 1, 2, 4, 5 // of Batch
	fieldOffset, fieldSeqNo, fieldData, fieldMetadata             = 1, 2, 5, 8 // of MessageData

	fieldKey, fieldValue     = 1, 2 // of MetadataItem
	fieldSeconds, fieldNanos = 1, 2 // of Timestamp
)

// fetchedOverhead is the memory of a buffered message besides its encoded form, if it has an origin of its own.
const fetchedOverhead = 100

var errMalformed = errors.New("the server's response is malformed")

// fetched is a message in the buffer. It shares no memory with its response, so finishing or discarding it frees its bytes.
type fetched struct {
	*origin
	offset int64
	// encoded is the MessageData. It is nil for the entry that stands for the last messages of a split partition if
	// the server has not sent them, because they have expired or precede the consumer's start time.
	encoded []byte
}

// origin is what the messages of one Batch have in common.
type origin struct {
	writtenAt  int64 // Unix milliseconds
	arrived    time.Time
	codec      int32
	producerID string
}

// readResponse has the messages of one response.
type readResponse struct {
	cost    int64               // in bytes of credit
	entries map[int64][]fetched // by the ID of the partition session
}

// cutReadResponse decodes the read response in a message of the server, and returns the other fields as they are.
func cutReadResponse(message []byte) (response readResponse, rest []byte, err error) {
	for f := (fields{rest: message}); f.next(&err); message = f.rest {
		if f.number != fieldReadResponse {
			rest = append(rest, message[:len(message)-len(f.rest)]...)
			continue
		}
		response.entries = map[int64][]fetched{}
		for part := (fields{rest: f.bytes}); part.next(&err); {
			switch part.number {
			case fieldPartitionData:
				id := varintField(part.bytes, fieldSessionID)
				response.entries[id] = appendPartition(response.entries[id], part.bytes, &err)
			case fieldBytesSize:
				response.cost = part.varint
			}
		}
	}
	return response, rest, err
}

// appendPartition appends the messages of a PartitionData.
func appendPartition(entries []fetched, data []byte, err *error) []fetched {
	previous := origin{arrived: time.Now()}
	for batch := (fields{rest: data}); batch.next(err); {
		if batch.number != fieldBatches {
			continue
		}
		shared := new(previous)
		entries = slices.Grow(entries, shared.set(batch.bytes, err))
		previous = *shared
		for f := (fields{rest: batch.bytes}); f.next(err); {
			if f.number == fieldMessageData {
				entries = append(entries, fetched{origin: shared, offset: varintField(f.bytes, fieldOffset), encoded: bytes.Clone(f.bytes)})
			}
		}
	}
	return entries
}

// set takes the fields of a Batch, and returns the number of its messages.
func (o *origin) set(batch []byte, err *error) (count int) {
	var producerID, writtenAt []byte
	var number int32
	for f := (fields{rest: batch}); f.next(err); {
		switch f.number {
		case fieldMessageData:
			count++
		case fieldProducerID:
			producerID = f.bytes
		case fieldCodec:
			number = int32(f.varint)
		case fieldWrittenAt:
			writtenAt = f.bytes
		}
	}
	setText(&o.producerID, producerID)
	o.codec = cmp.Or(number, codec.Raw) // Some versions of YDB return 0 for a record that was stored without a codec.
	o.writtenAt = time.Unix(varintField(writtenAt, fieldSeconds), varintField(writtenAt, fieldNanos)).UnixMilli()
	return count
}

// unpack fills a record, whose memory it reuses, and returns the message's sequence number. The record aliases e.
func (e *fetched) unpack(record *codec.Record) (seqNo int64, err error) {
	*record = codec.Record{Codec: e.codec, ProducerID: e.producerID, Metadata: record.Metadata[:0]}
	previous := record.Metadata[:cap(record.Metadata)]
	for f := (fields{rest: e.encoded}); f.next(&err); {
		switch f.number {
		case fieldSeqNo:
			seqNo = f.varint
		case fieldData:
			record.Data = f.bytes
		case fieldMetadata:
			var item codec.Item
			if i := len(record.Metadata); i < len(previous) {
				item.Key = previous[i].Key
			}
			setItem(&item, f.bytes, &err)
			record.Metadata = append(record.Metadata, item)
		}
	}
	return seqNo, err
}

func setItem(item *codec.Item, encoded []byte, err *error) {
	var key []byte
	for f := (fields{rest: encoded}); f.next(err); {
		switch f.number {
		case fieldKey:
			key = f.bytes
		case fieldValue:
			item.Value = f.bytes
		}
	}
	setText(&item.Key, key)
}

// setText allocates only if the text changes.
func setText(to *string, text []byte) {
	if *to != string(text) {
		*to = string(text)
	}
}

// fields steps through the fields of an encoded message.
type fields struct {
	rest   []byte
	number int
	varint int64  // if the field is an integer
	bytes  []byte // if the field is a string or a message
}

// next reports whether it has found another field. It sets err if the message is malformed.
func (f *fields) next(err *error) bool {
	if len(f.rest) == 0 {
		return false
	}
	number, kind, size := protowire.ConsumeTag(f.rest)
	value := f.rest[max(0, size):]
	*f = fields{number: int(number)}
	switch {
	case size < 0:
	case kind == protowire.VarintType:
		var varint uint64
		varint, size = protowire.ConsumeVarint(value)
		f.varint = int64(varint)
	case kind == protowire.BytesType:
		f.bytes, size = protowire.ConsumeBytes(value)
		f.bytes = f.bytes[:len(f.bytes):len(f.bytes)]
	default:
		size = protowire.ConsumeFieldValue(number, kind, value)
	}
	if size < 0 {
		*err = errMalformed
		return false
	}
	f.rest = value[size:]
	return true
}

// varintField returns an integer field of a message, or 0 if it is absent or the message is malformed.
func varintField(message []byte, number int) int64 {
	var ignored error
	for f := (fields{rest: message}); f.next(&ignored); {
		if f.number == number {
			return f.varint
		}
	}
	return 0
}
