package codec

import "slices"

// When a message is copied to another queue, its metadata can exceed what the Topic API accepts: the copy gains
// metadata items, and YDB does not limit the headers of a record written through its Kafka API.

// fit shrinks the metadata of a copied message to MaxMetadataBytes, if it can do so without dropping any item of the message
// itself. Otherwise the metadata stays too large, so the target rejects the copy and the original stays in its queue.
func fit(r Record) Record {
	if metadataSize(r.Metadata) <= MaxMetadataBytes {
		return r
	}
	r = withEnvelope(r)

	if items := trimProvenance(r.Metadata); metadataSize(items) <= MaxMetadataBytes {
		r.Metadata = items
	}
	return r
}

// withEnvelope moves the attributes of an uncompressed record into its data.
func withEnvelope(r Record) Record {
	i := indexOf(r.Metadata, keyAttributes)
	if r.Codec != Raw || i < 0 {
		return r
	}

	attributes, err := decodeAttributes(r.Metadata[i].Value)
	if err != nil {
		return r
	}

	r.Codec = Envelope
	r.Data = seal(attributes, r.Data)
	r.Metadata = without(r.Metadata, i)
	return r
}

// trimProvenance drops the items that describe a moved message's history, the least important first,
// while the items exceed MaxMetadataBytes.
func trimProvenance(items []Item) []Item {
	for _, key := range []string{
		keyOriginReason, keyOriginSubscription, keyOriginQueue,
		keyFirstReceivedMillis, keyReceiveCount, keyDelay, keyDeadLetterSource, keySentMillis, keyMessageID,
	} {
		if metadataSize(items) <= MaxMetadataBytes {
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
