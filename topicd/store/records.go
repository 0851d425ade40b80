package store

import "fmt"

// PutRecord stores a record of the coordination node with this entry number. The key and the value are opaque to
// the store. DropTopic with the same number removes all records.
func (b *Batch) PutRecord(node uint64, key, value []byte) {
	b.set(topicKey(node, kindRecord, string(key)), append([]byte{formatVersion}, value...))
}

// DeleteRecord removes a record of a coordination node.
func (b *Batch) DeleteRecord(node uint64, key []byte) {
	b.keep(b.b.Delete(topicKey(node, kindRecord, string(key)), nil))
}

// Records calls f for every record of a coordination node in the order of the keys. The slices are valid during
// the call.
func (s *Store) Records(node uint64, f func(key, value []byte) error) error {
	from, to := kindSpan(node, kindRecord)
	return s.scan(from, to, func(key, value []byte) error {
		if len(value) == 0 || value[0] != formatVersion {
			return fmt.Errorf("value of key %x: %w", key, ErrVersion)
		}
		return f(key[topicPrefixLen:], value[1:])
	})
}
