package load

import "sqsgate/cmd/sqsload/report"

// call is a kind of timed operation.
type call int

// In the order of report.CallNames.
const (
	callSend call = iota
	callReceive
	callDelete
	callRenew
	callWrite // through the Topic API
	callRead  // through the Topic API; timed like callDelivery
	callDelivery
	callCycle
	callHotSend // sends of the hot group
	callColdSend
	callHotDelivery
	callColdDelivery
	callDeadLetter // from the send to the receive from the dead-letter queue
	callTopicSend  // the sends that go through the Topic API
	callStartDelay // from the scheduled time of an operation to its start
	callResponse   // from there to the end of its first request
)

func (c call) String() string { return report.CallNames()[c] }

// counted reports whether this kind counts toward the total number of requests.
func (c call) counted() bool { return c <= callWrite }
