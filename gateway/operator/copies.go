package operator

// Copies describes what a redrive or a replay is about to write.
type Copies struct {
	// To is the destination queue. If it is empty, each message goes back to the queue that it was originally sent to.
	To string
	// Origins holds the source queues of the messages that are selected for a redrive. If it is empty, the
	// whole queue is redriven.
	Origins Origins
	// Replay means that deleted messages are resent. Since is then the start of their time range in Unix milliseconds, or 0.
	Replay bool
	Since  int64
}
