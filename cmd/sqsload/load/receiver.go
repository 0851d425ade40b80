package load

import (
	"bytes"
	"time"

	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/sqs"
)

// take receives up to n messages, deletes them and returns how many it deleted.
func (w *worker) take(due time.Time, n int) (deleted int) {
	wait := max(w.run.wait(), 0)
	deleted = w.receive(due, n, wait)
	if w.emptyReceives > 0 && wait == 0 {
		w.idlePause = emptyPause
	}
	return deleted
}

// receive waits up to wait for at most n messages, deletes them and returns how many it deleted.
func (w *worker) receive(due time.Time, n int, wait time.Duration) (deleted int) {
	asked := time.Now()
	w.got = 0
	w.surplus = 0
	w.idlePause = 0
	if w.run.foreign.found.Load() {
		return 0
	}

	var err error
	w.incoming, err = w.conn.Receive(w.queue(), n, wait, w.incoming[:0])
	responded := time.Now()
	if err != nil {
		w.failed(callReceive, err, responded)
		return 0
	}
	w.responded(callReceive, responded)
	w.run.responded.Store(responded.UnixNano())
	w.meter.done(callReceive, due, responded, len(w.incoming))
	if len(w.incoming) == 0 {
		w.emptyReceives++
		w.owed = 0 // Other workers received them.
		return 0
	}
	w.got = len(w.incoming)
	w.emptyReceives = 0
	w.owed -= w.got
	w.record(asked, responded)
	if len(w.incoming) == 0 || !w.process() {
		return 0
	}
	w.fail()
	if len(w.incoming) == 0 {
		return 0
	}
	return w.delete(n == 1 && w.run.options.batch() == 1)
}

// record identifies the received messages and records them in the ledger.
func (w *worker) record(asked, responded time.Time) {
	o := &w.run.options
	w.names = w.names[:0]
	w.ids = w.ids[:0]
	w.due[0] = w.due[0][:0]
	w.due[1] = w.due[1][:0]
	w.identify(func(n parsedBody, ours bool) {
		id := untracked
		if ours {
			id = n.id
			w.ids = append(w.ids, id)
			if o.Rate > 0 && !w.run.ledger.Awaits(id) {
				w.surplus++
			}
			class := 0
			if o.Scenario == HotKey && o.hot(id) {
				class = 1
			}
			w.due[class] = append(w.due[class], n.due)
		}
		w.names = append(w.names, id)
	})
	w.run.ledger.Received(w.ids, asked, responded)
	if o.Scenario == HotKey {
		w.meter.delivered(callColdDelivery, w.due[0], responded)
		w.meter.delivered(callHotDelivery, w.due[1], responded)
	}
	w.meter.delivered(callDelivery, append(w.due[0], w.due[1]...), responded)
}

// read identifies a message. It reports other senders' messages and corrupt ones to the ledger.
func (r *run) read(m sqs.Incoming) (parsedBody, bool) {
	body, err := original(m)
	n, ours := r.bodies.parse(body)
	switch {
	case err != nil || !ours || !r.ledger.Knows(n.id):
		r.ledger.Foreign()
		return n, false
	case !n.whole || !m.HasAttributes(r.bodies.lines.of(n.id).Attributes):
		r.ledger.Corrupt(n.id)
	}
	return n, true
}

// process holds the messages for the simulated processing time and extends their visibility timeout.
// It reports whether the worker still holds them.
func (w *worker) process() bool {
	o := &w.run.options
	end := time.Now().Add(o.Work)
	if end.After(w.until) {
		w.meter.current.skippedWork += min(end.Sub(w.until), o.Work)
		end = w.until // Processing ends with the load.
	}
	if o.Work == 0 || w.run.settling.Load() {
		return true
	}
	for i := range w.incoming {
		w.incoming[i].Receipt = bytes.Clone(w.incoming[i].Receipt) // The renewal's response overwrites the buffer.
	}
	for left := time.Until(end); left > 0; left = time.Until(end) {
		if !pause(w.run.loading, w.timer, time.Now().Add(min(left, o.Visibility/2))) {
			return true // The load has ended.
		}
		if left > o.Visibility/2 && !w.renew() {
			return false
		}
	}
	return true
}

func (w *worker) renew() bool {
	asked := time.Now()
	rejected, err := w.conn.ChangeVisibilityBatch(w.queue(), w.incoming, w.run.options.Visibility)
	now := time.Now()
	if err != nil {
		w.failed(callRenew, err, now)
		return false
	}
	w.meter.done(callRenew, asked, now, len(w.incoming)-len(rejected))
	for _, r := range rejected {
		w.meter.failed(callRenew, r.Code, now)
	}
	if len(rejected) > 0 {
		return false // The other messages will be redelivered too.
	}
	w.run.ledger.Renewed(w.ids, asked)
	return true
}

// fail leaves a fraction of the received messages undeleted, like a failing consumer.
func (w *worker) fail() {
	share := w.run.options.Fail
	if share == 0 || w.run.settling.Load() {
		return
	}
	kept := 0
	w.ids = w.ids[:0]
	for i, id := range w.names {
		if w.random.Float64() < share {
			continue
		}
		w.names[kept] = id
		w.incoming[kept] = w.incoming[i]
		kept++
		if id != untracked {
			w.ids = append(w.ids, id)
		}
	}
	w.names = w.names[:kept]
	w.incoming = w.incoming[:kept]
}

// delete deletes the messages that record identified.
func (w *worker) delete(single bool) (deleted int) {
	for _, id := range w.ids {
		w.run.ledger.Deleting(id)
	}
	start := time.Now()
	var rejected []sqs.Rejection
	var err error
	if single {
		err = w.conn.Delete(w.queue(), w.incoming[0].Receipt)
	} else {
		rejected, err = w.conn.DeleteBatch(w.queue(), w.incoming)
	}
	end := time.Now()
	if err != nil {
		w.failed(callDelete, err, end)
		return 0
	}
	w.meter.countEntries(len(w.incoming), len(rejected))
	for _, r := range rejected {
		w.meter.failed(callDelete, r.Code, end)
		w.names[r.Index] = untracked
	}
	w.run.deleted(w.names, end)
	deleted = len(w.incoming) - len(rejected)
	w.meter.done(callDelete, start, end, deleted)
	return deleted
}

func (r *run) deleted(ids []ledger.ID, at time.Time) {
	for _, id := range ids {
		if id != untracked {
			r.ledger.Deleted(id, at)
		}
	}
}
