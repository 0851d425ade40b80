package load

import "sqsgate/cmd/sqsload/report"

// call is what is timed.
type call int

// In the order of report.CallNames.
const (
	callSend call = iota
	callReceive
	callDelete
	callRenew
	callWrite // by the Topic API
	callRead  // likewise; its times are as of callDelivery
	callDelivery
	callLife
	callHotSend // sends of the hot group
	callColdSend
	callHotDelivery
	callColdDelivery
	callDeadLetter // from the send to the receive from the dead-letter queue
)

func (c call) String() string { return report.CallNames()[c] }

// counted reports whether a kind stands for requests of its own.
func (c call) counted() bool { return c <= callWrite }
