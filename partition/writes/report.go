package writes

// Report is what one process knows of a topic from its own sends.
type Report struct {
	// Process identifies the process, so that its totals are compared only with its own earlier ones.
	Process uint64 `json:"process"`
	Totals  Totals `json:"totals"`
	Layout  Layout `json:"layout"`
}

// Totals counts the sends of a process. It restarts at zero when the topic has been idle.
type Totals struct {
	Messages int64 `json:"messages"` // stored
	Bytes    int64 `json:"bytes"`    // of the stored messages, as the write speed counts them
	Rejected int64 `json:"rejected"` // messages that were throttled
}

// Layout describes the partitions of a topic. The zero value means that they are unknown.
type Layout struct {
	Active int64 `json:"active"` // the number of partitions that accept writes
	// LastID is the highest ID of a partition. A new partition gets a higher one.
	LastID     int64 `json:"last_id"`
	WriteSpeed int64 `json:"write_speed"` // of one partition, in bytes per second; 0 if unknown
}
