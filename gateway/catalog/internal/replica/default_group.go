package replica

// ReceiveOnly reports whether the queue is FIFO only because its consumer's name ends in .fifo, as in events@app.fifo.
// Its topic belongs to other writers, so nothing is sent, moved or delivered to it.
func (q *Queue) ReceiveOnly() bool { return q.FIFO && FIFOByConsumer(q.Topic, q.Consumer) }

// FIFOByConsumer reports whether a queue is FIFO only by the name of its consumer.
func FIFOByConsumer(topic, consumer string) bool {
	return hasFIFOSuffix(consumer) && !hasFIFOSuffix(topic)
}
