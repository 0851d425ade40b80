package operator

// Copies describes what a redrive or a replay is about to write.
type Copies struct {
	// To is the destination. "" stands for the source of each dead letter, or for the queue that is replayed.
	To string
	// Origins sums up the selection of a redrive. If it is empty, the whole queue is redriven.
	Origins Origins
	// Replay is set for a replay. Since is then the start of its selection in milliseconds since 1970, or 0.
	Replay bool
	Since  int64
}
