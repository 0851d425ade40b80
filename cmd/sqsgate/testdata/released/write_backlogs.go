//go:build ignore

package main

import (
	"fmt"
	"strings"
)

// largeBody is above 1/64 of the default limit on a response, so a snapshot records the message's size.
const largeBody = 300 << 10

// fillBacklogs creates queues with messages that are set aside. Their snapshots need version 11: that of the
// FIFO queue for its alternating groups, and that of the standard queue for a large message.
func (w *writer) fillBacklogs(prefix string) {
	const groups = 3
	inGroup := func(n int) object { return object{"MessageGroupId": fmt.Sprint("held-", n%groups)} }

	fifo := prefix + "-backlog.fifo"
	w.create(fifo, object{})
	for n := range groups {
		w.receive(fifo, w.send(fifo, "in flight", inGroup(n)), 600)
	}
	for n := range 4 * groups {
		w.send(fifo, "blocked", inGroup(n))
	}
	w.sendDeleted(fifo) // Its receive passes the backlog.
	w.send(fifo, "visible", object{})

	standard := prefix + "-backlog"
	w.create(standard, object{})
	w.send(standard, "delayed", object{"DelaySeconds": 400, "MessageBody": strings.Repeat("x", largeBody)})
	w.send(standard, "delayed", object{"DelaySeconds": 400})
	w.sendDeleted(standard)
	w.send(standard, "visible", object{})
}
