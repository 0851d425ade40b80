package api

// MaxShards is the highest value of AttrShards.
const MaxShards = 16

// CheckNewShards checks AttrShards against the other canonical attributes of a new queue.
func CheckNewShards(stored map[string]string, fifo bool) error {
	shards := QueueInt(stored, AttrShards)
	switch {
	case shards > 1 && fifo && stored[AttrDeduplicationScope] != ScopeMessageGroup:
		return invalidShards("A FIFO queue with several shards deduplicates within each message group. Set DeduplicationScope to messageGroup.")
	case QueueInt(stored, AttrMinActivePartitions)%shards != 0:
		return invalidShards("Every shard starts with the same number of partitions. Set YdbMinActivePartitions to a multiple of %d.", shards)
	case stored[AttrMaxActivePartitions] != "" && QueueInt(stored, AttrMaxActivePartitions) < shards:
		return invalidShards("Every shard needs a partition. Set YdbMaxActivePartitions to at least %d.", shards)
	}
	return nil
}

// CheckSameShards rejects canonical attributes that would change the AttrShards of an existing queue.
func CheckSameShards(set, current map[string]string) error {
	if value, ok := set[AttrShards]; ok && value != QueueValue(current, AttrShards) {
		return invalidShards("It was fixed at %s when the queue was created. Create a new queue, and switch your clients to it.", QueueValue(current, AttrShards))
	}
	return nil
}

func invalidShards(reason string, args ...any) error {
	return Errorf(InvalidAttributeValue, "Invalid value for the parameter YdbShards. Reason: "+reason, args...)
}
