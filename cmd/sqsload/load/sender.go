package load

import (
	"strconv"
	"time"

	"sqsgate/cmd/sqsload/internal/groups"
	"sqsgate/cmd/sqsload/internal/ledger"
	"sqsgate/cmd/sqsload/sqs"
)

// group chooses the group of the next message: round-robin, or randomly if there is a skew. Each
// process has its own groups.
func (w *worker) group() int {
	o := &w.run.options
	g := 0
	if w.skewed != nil {
		g = int(w.skewed())
	} else {
		g = (w.index + w.seq*o.Connections) % o.Groups
	}
	return w.at*o.Groups + groups.Own(g, o.Groups, o.Instance, o.Instances)
}

// hot reports whether a message is in a hot group, which is each process's first group in the queue.
func (o *Options) hot(id ledger.ID) bool { return id.Group%o.Groups < o.Instances }

// send sends n messages in one call, or fewer if the run's message limit is reached. It returns how
// many it attempted.
func (w *worker) send(due time.Time, n int) (tried int) {
	n = w.run.reserve(n)
	if n == 0 {
		return 0
	}
	w.prepare(due, n)
	w.run.ledger.Sending(w.ids)
	if writer := w.run.shared.next(w.run.options.topicShare()); writer != nil {
		w.write(writer, due)
		return n
	}
	if n == 1 {
		err := w.conn.Send(w.queue(), w.outgoing[0])
		w.sent(due, err, nil)
		return n
	}
	rejected, err := w.conn.SendBatch(w.queue(), w.outgoing)
	w.sent(due, err, rejected)
	return n
}

// prepare builds the next n messages. In a FIFO queue, a batch spans several groups, and several
// workers may send to one group.
func (w *worker) prepare(due time.Time, n int) {
	o := &w.run.options
	w.ids = w.ids[:0]
	w.outgoing = w.outgoing[:0]
	if need := n * (o.BodyBytes + 64); cap(w.text) < need {
		w.text = make([]byte, 0, need) // outgoing holds slices of it, so it must not be reallocated.
	}
	w.text = w.text[:0]
	for range n {
		id := ledger.ID{Producer: w.producer, Seq: w.seq, Group: -1}
		if o.FIFO {
			id.Group = w.group()
		}
		w.seq++
		m := sqs.Outgoing{Body: w.cut(func(b []byte) []byte { return w.run.bodies.append(b, id, due) })}
		if len(o.Lines) > 0 {
			m.Escape = true
			m.Attributes = w.run.bodies.lines.of(id).encoded
		}
		if o.FIFO {
			m.Group = w.cut(func(b []byte) []byte { return groups.AppendID(b, id.Group) })
			m.Deduplication = w.cut(func(b []byte) []byte { return w.run.appendDeduplicationID(b, id) })
		} else if o.Tenants > 0 {
			m.Group = w.cut(func(b []byte) []byte { return groups.AppendID(b, (w.index+w.seq*o.Connections)%o.Tenants) })
		}
		w.ids = append(w.ids, id)
		w.outgoing = append(w.outgoing, m)
	}
}

func (r *run) appendDeduplicationID(b []byte, id ledger.ID) []byte {
	b = strconv.AppendInt(append(append(b, r.name...), '-'), int64(id.Producer), 10)
	return strconv.AppendInt(append(b, '-'), int64(id.Seq), 10)
}

func (w *worker) cut(make func([]byte) []byte) []byte {
	start := len(w.text)
	w.text = make(w.text)
	return w.text[start:]
}

// sent records the result of sending w.ids.
func (w *worker) sent(due time.Time, err error, rejected []sqs.Rejection) {
	now := time.Now()
	if err != nil {
		w.failed(callSend, err, now)
		certain := definite(err)
		for _, id := range w.ids {
			w.run.unsent(id, certain)
		}
		return
	}
	w.responded(callSend, now)
	w.meter.countEntries(len(w.ids), len(rejected))
	for _, r := range rejected {
		w.meter.failed(callSend, r.Code, now)
		w.run.unsent(w.ids[r.Index], r.SenderFault || r.Code == throttled)
		w.ids[r.Index] = untracked
	}
	for _, id := range w.ids {
		if id != untracked {
			w.run.sent(id)
		}
	}
	ok := len(w.ids) - len(rejected)
	w.owed += ok
	w.meter.done(callSend, due, now, ok)
	if o := &w.run.options; o.Scenario == HotKey && ok > 0 {
		class := callColdSend
		if o.hot(w.ids[0]) {
			class = callHotSend
		}
		w.meter.done(class, due, now, ok)
	}
}
