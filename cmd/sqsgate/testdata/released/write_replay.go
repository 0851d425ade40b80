//go:build ignore

package main

import (
	"fmt"
	"net/http"
)

// replay is releasedReplay of ../../released_replay_test.go.
type replay struct {
	ID, Queue, To string
	Bodies        []string
}

// replayStatus is an element of replays[] in the admin API.
type replayStatus struct {
	ID, Status string
	Sent       int
}

// replayedMessages is the length of a replay. At one message per second, it outlasts both sessions.
const replayedMessages = 50

// startReplay purges a FIFO queue and starts to replay its messages to another queue.
func (w *writer) startReplay(prefix string) {
	r := replay{Queue: prefix + "-replay-from.fifo", To: prefix + "-replay-to.fifo"}
	w.create(r.Queue, object{})
	w.create(r.To, object{})
	for n := range replayedMessages {
		body := fmt.Sprint("replayed ", n)
		w.call("SendMessage", r.Queue, object{"MessageBody": body, "MessageGroupId": "group", "MessageDeduplicationId": fmt.Sprint("replayed-", n)}, nil)
		r.Bodies = append(r.Bodies, body)
	}
	w.call("PurgeQueue", r.Queue, object{}, nil)
	w.send(r.Queue, "visible", object{}) // it is not deleted, so the replay skips it

	var started replayStatus
	w.admin(http.MethodPost, r.Queue+"/replays?all=true&rate=1&to="+r.To, &started)
	r.ID = started.ID
	w.Replays = append(w.Replays, r)
	await("the first messages in "+r.To, func() bool { return w.visible(r.To) >= 2 })
}

// describeReplays ends a session. Every replay must still be running.
func (w *writer) describeReplays() {
	for _, r := range w.Replays {
		var list struct{ Replays []replayStatus }
		w.admin(http.MethodGet, r.Queue+"/replays", &list)
		if len(list.Replays) != 1 || list.Replays[0].Status != "RUNNING" || w.visible(r.To) > replayedMessages-10 {
			panic(fmt.Sprintf("%s has the replays %+v, want one that is far from its end", r.Queue, list.Replays))
		}
		w.forgetCounts(r.To)
	}
}
