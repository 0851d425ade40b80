//go:build ignore

package main

import (
	"fmt"
	"net/http"
)

// fillCopies replays a message into its own queue. The copy names that queue as its recipient, so a second queue on
// the topic must deliver only the original.
func (w *writer) fillCopies(prefix string) {
	name := prefix + "-copies"
	other := name + "@other"
	w.create(name, object{})
	w.create(other, object{})

	w.sendDeleted(name)
	q := w.Queues[name]
	original := q.Messages[0]
	w.Queues[other].Messages = []*message{{State: "visible", Send: original.Send, MessageID: original.MessageID}}

	w.admin(http.MethodPost, name+"/replays?all=true", new(replayStatus))
	var out struct{ Messages []message }
	w.call("ReceiveMessage", name, object{"WaitTimeSeconds": 10}, &out)
	if len(out.Messages) != 1 {
		panic(fmt.Sprintf("received %+v from %s, want the copy", out.Messages, name))
	}

	copied := out.Messages[0]
	w.call("ChangeMessageVisibility", name, object{"ReceiptHandle": copied.ReceiptHandle, "VisibilityTimeout": 0}, nil)
	q.Messages = append(q.Messages, &message{State: "visible", Send: original.Send, MessageID: copied.MessageID, Receives: 1})

	// The second queue stops counting the copy when it has read it.
	w.receive(other, w.Queues[other].Messages[0], 0)
	await("the count of "+other, func() bool { return w.visible(other) == 1 })
}
