package codec

import "slices"

// When a message is copied to another queue, its metadata can exceed what the Topic API accepts: the copy gains
// metadata items, and YDB does not limit the headers of a record written through its Kafka API.

const (
	// maxEnclosedBody limits a body that is decompressed for an envelope. It is the largest that sqsgate's writers accept.
	maxEnclosedBody = 1 << 20
	// maxDecompressedInput limits its stored bytes, because empty blocks cost time without producing output.
	maxDecompressedInput = maxEnclosedBody * 3 / 2
)

// Fits reports whether the Topic API accepts the size of r's metadata, and the number of its items.
func (r *Record) Fits() bool { return fits(r.Metadata) }

func fits(items []Item) bool {
	return len(items) <= maxMetadataItems && metadataSize(items) <= MaxMetadataBytes
}

// WithAttributes adds regular attributes and headers to a record that has neither. They go into an envelope if they
// do not fit into the metadata. As with [Moved], the result can exceed MaxMetadataBytes.
func WithAttributes(r Record, attributes []Attribute, headers Headers) Record {
	r.Metadata = slices.Concat(r.Metadata, attributesItems(attributes), headers)
	return fit(r)
}

// attributesItems returns the metadata item that stores the attributes, if there are any.
func attributesItems(attributes []Attribute) []Item {
	if len(attributes) == 0 {
		return nil
	}
	return []Item{{Key: keyAttributes, Value: appendAttributes(make([]byte, 0, attributesSize(attributes)), attributes)}}
}

// fit shrinks the metadata of a copied message until it fits, if it can do so without dropping the message's ID, its
// source or any item of its writer. Otherwise the metadata stays too large, so the target rejects the copy and the original
// stays in its queue.
func fit(r Record) Record {
	if r.Fits() {
		return r
	}
	if enclosed, ok := enclose(r); ok {
		return enclosed
	}

	if items := trimHistory(r.Metadata); fits(items) {
		r.Metadata = items
	}
	return r
}

// enclose moves the attributes of r into an envelope, and also its headers if that is not enough. It returns false if the
// body cannot go into an envelope, or if the other items do not fit either.
func enclose(r Record) (Record, bool) {
	e, ok := plainContent(r)
	if !ok {
		return Record{}, false
	}

	kept := r.Metadata
	if r.Codec != Envelope {
		e.attributes, kept = cutAttributes(kept)
	}
	if !fits(kept) {
		e.items = append(e.items, slices.DeleteFunc(slices.Clone(kept), staysInMetadata)...)
		kept = slices.DeleteFunc(slices.Clone(kept), func(item Item) bool { return !staysInMetadata(item) })
	}
	if !fits(kept) || len(e.items) > maxEnvelopeItems {
		return Record{}, false
	}
	return Record{Codec: Envelope, Data: e.seal(), Metadata: kept, ProducerID: r.ProducerID}, true
}

// staysInMetadata keeps a trace header of ordinary length out of the envelope, so that every reader finds it.
func staysInMetadata(item Item) bool {
	return !mayEnclose(item.Key) || (item.Key == keyTraceHeader && len(item.Value) <= maxTextBytes)
}

// plainContent returns the data of r as the content of an envelope, or false if it cannot be opened or decompressed.
func plainContent(r Record) (envelope, bool) {
	switch {
	case r.Codec == Envelope:
		e, err := open(r.Data)
		return e, err == nil
	case !r.Compressed():
		return envelope{body: r.Data}, true
	case len(r.Data) > maxDecompressedInput:
		return envelope{}, false
	}

	d := Decoder{limit: maxEnclosedBody}
	body, err := d.Decompress(r.Data, Encodings{}.Name(r.Codec))
	return envelope{body: body}, err == nil
}

// cutAttributes returns the regular attributes that a receiver gets from the items, and the other items.
func cutAttributes(items []Item) (attributes []Attribute, others []Item) {
	var m Message
	for i := range items {
		m.parseItem(&items[i], nil)
		if m.Attributes != nil {
			return m.Attributes, without(items, i)
		}
	}
	return nil, items
}

// disclose moves the items of r's envelope, if it has any, back into the metadata. A redriven message thus gets a form
// that its topic accepts, and that the topic's other readers know. The result can exceed MaxMetadataBytes.
func disclose(r Record) Record {
	if r.Codec != Envelope {
		return r
	}
	e, err := open(r.Data)
	if err != nil || len(e.items) == 0 {
		return r
	}

	items := slices.Concat(attributesItems(e.attributes), e.items, r.Metadata)
	return Record{Codec: Raw, Data: e.body, Metadata: items, ProducerID: r.ProducerID}
}

// trimHistory drops the items that describe a moved message's history, the least important first, until the items
// fit. They include the origin of an SNS dead letter, because a rejection would lose that message.
func trimHistory(items []Item) []Item {
	for _, key := range []string{
		keyOriginReason, keyOriginSubscription, keyOriginQueue, keyFirstReceivedMillis, keyReceiveCount, keyDelay, keySentMillis,
	} {
		if fits(items) {
			break
		}
		if i := indexOf(items, key); i >= 0 {
			items = without(items, i)
		}
	}
	return items
}

func (item Item) size() int { return len(item.Key) + len(item.Value) }

func metadataSize(items []Item) int {
	n := 0
	for _, item := range items {
		n += item.size()
	}
	return n
}

func indexOf(items []Item, key string) int {
	return slices.IndexFunc(items, func(item Item) bool { return item.Key == key })
}

// without returns the items except for items[i]. It does not modify the given slice.
func without(items []Item, i int) []Item { return append(items[:i:i], items[i+1:]...) }
