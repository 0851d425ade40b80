package topicd

import (
	"strconv"

	"sqsgate/topicd/store"
)

// versionAttribute is the consumer attribute whose change resets the consumer's offsets.
// Source: UpdateConsumers in ydb/core/persqueue/pqtablet/pq_impl.cpp.
const versionAttribute = "_version"

// version returns the consumer's version, which is 0 if it has none. Earlier releases have stored any text, which counts as 0.
func (c *consumerConfig) version() uint64 {
	n, err := strconv.ParseUint(c.Attributes[versionAttribute], 10, 32)
	if err != nil {
		return 0
	}
	return n
}

// checkVersion validates the version in the attributes of a request.
func checkVersion(consumer string, attrs map[string]string) error {
	value := attrs[versionAttribute]
	if _, err := strconv.ParseUint(value, 10, 32); err != nil && value != "" {
		return badRequest("Attribute for consumer '%s' _version is %s, which is not ui32", consumer, value)
	}
	return nil
}

// newVersions returns the consumers that have another version than in the old configuration.
func (c *topicConfig) newVersions(old *topicConfig) (names []string) {
	versions := make(map[string]uint64, len(old.Consumers))
	for i := range old.Consumers {
		versions[old.Consumers[i].Name] = old.Consumers[i].version()
	}
	for i := range c.Consumers {
		if was, existed := versions[c.Consumers[i].Name]; existed && was != c.Consumers[i].version() {
			names = append(names, c.Consumers[i].Name)
		}
	}
	return names
}

// resetOffsets sets the consumer's offsets to 0. It runs in the committer.
func (t *topic) resetOffsets(b *store.Batch, consumer string) {
	for _, p := range t.partitions() {
		p.moveCommit(b, consumer, p, 0)
		p.markInterrupted(consumer)
	}
}
