package simulation_test

import (
	"errors"
	"fmt"
	"time"
)

func messageCalls(n roundNames) []roundCall {
	extend := func(r *round, receipts []receipt) error {
		const visibility = 15 * time.Second
		until := time.Now().Add(visibility)
		return r.settle("ChangeMessageVisibility", receipts, object{"VisibilityTimeout": int(visibility.Seconds())}, func(got receipt) {
			got.hiddenUntil = until
		})
	}
	// Deleting the later messages first leaves gaps among the offsets.
	deleteLast := func(r *round, receipts []receipt) error {
		half := len(receipts) / 2
		return errors.Join(r.deleteMessages(receipts[half:]), r.returnMessages(receipts[:half]))
	}
	abandon := func(*round, []receipt) error { return nil }

	calls := []roundCall{
		act("SendMessage", (*round).sendToEachGroup),
		act("SendMessageBatch", func(r *round) { r.send(n.jobs, withSharedID(r.newBatch("", roundBatch))...) }),
		receiptCall("ReceiveMessage", n.jobs, roundBatch, abandon),
		receiptCall("DeleteMessage", n.jobs, 1, (*round).deleteMessages),
		receiptCall("DeleteMessageBatch", n.jobs, roundBatch, (*round).deleteMessages),
		receiptCall("ChangeMessageVisibility", n.jobs, 1, (*round).returnMessages),
		receiptCall("ChangeMessageVisibilityBatch", n.jobs, roundBatch, extend),
	}
	if !n.fifo {
		calls = append(calls, receiptCall("DeleteMessageBatch out of order", n.jobs, roundBatch, deleteLast))
	}
	return append(mild(calls...),
		act("SendMessageBatch to sibling", func(r *round) { r.send(n.sibling, withSharedID(r.newBatch("", roundBatch))...) }).needing(shared),
		inTurn("ReceiveMessage and DeleteMessageBatch in sibling",
			receiptCall("DeleteMessageBatch", n.sibling, roundBatch, (*round).deleteMessages),
			receiptCall("ReceiveMessage", n.sibling, roundBatch, abandon),
		).needing(shared),
	)
}

// receiptCall returns a call that receives up to count messages, and settles them. It first sends that many, in
// groups that no earlier receive holds.
func receiptCall(name, queue string, count int, settle func(*round, []receipt) error) roundCall {
	return roundCall{name: name, send: func(r *round) error {
		if !r.blocked {
			r.send(queue, r.newBatch(fmt.Sprint("fresh", len(r.messages), "."), count)...)
		}

		receipts, err := r.receive(queue, count, 2*time.Second)
		if len(receipts) == 0 {
			return errors.Join(errors.New("no message is visible"), err)
		}
		return settle(r, receipts)
	}}
}
