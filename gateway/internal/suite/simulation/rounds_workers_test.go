package simulation_test

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"sqsgate/codec"
	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const (
	// roundMaxReceives is the maxReceiveCount of the redrive policies.
	roundMaxReceives = 2
	// roundPatience is how long the workers wait for a message that is owed.
	roundPatience = 45 * time.Second
	// roundFullPatience replaces it on a full store, which must keep the deleted messages of a FIFO queue until their
	// deduplication window has ended.
	roundFullPatience = 7 * time.Minute
)

// await reports whether a condition holds within the round's patience. Its pauses grow, so a long wait costs few requests.
func (r *round) await(condition func() bool) bool {
	patience := roundPatience
	if r.state.server != nil {
		patience = roundFullPatience
	}

	began := time.Now()
	holds := false
	testcheck.Eventually(r.T, 2*patience, "the wait ends", func() bool {
		holds = condition()
		if holds || time.Since(began) > patience { // The caller reports a failure, with its details.
			return true
		}
		testcheck.Sleep(roundDelivery + time.Since(began)/3)
		return false
	})
	return holds
}

// receipt is a message that a worker holds.
type receipt struct {
	*debt
	queue  *roundQueue
	handle string
}

// receive makes a short poll of a queue, if that exists.
func (r *round) receive(queue string, limit int, visibility time.Duration) (receipts []receipt, err error) {
	q := r.queues[queue]
	r.expire()
	hiddenUntil := time.Now().Add(visibility)
	result, err := r.request("ReceiveMessage", object{
		"QueueUrl": queue, "MaxNumberOfMessages": limit, "VisibilityTimeout": int(visibility.Seconds()), "WaitTimeSeconds": 0,
		"AttributeNames": []string{api.AttrAll}, "MessageAttributeNames": []string{api.AttrAll},
	})

	locked := r.lockedGroups(q)
	for _, got := range teststack.MessagesOf(result) {
		d := r.noteArrival(q, r.arrivalOf(got), hiddenUntil)
		if earlier := locked[d.group]; earlier != nil {
			r.T.Errorf("%s has delivered %s while %s was in flight", queue, d.id, earlier.id)
		}
		receipts = append(receipts, receipt{d, q, teststack.Text(got["ReceiptHandle"])})
	}
	return receipts, err
}

// arrivalOf decodes a message of a ReceiveMessage response.
func (r *round) arrivalOf(m object) arrival {
	system := teststack.Nested(m, "Attributes")
	body, err := codec.Decode(teststack.Text(m["Body"]), teststack.Text(system["BodyEncoding"]))
	testcheck.Must(r.T, err)

	got := arrival{messageID: teststack.Text(m["MessageId"]), body: string(body), group: teststack.Text(system["MessageGroupId"])}
	got.attributes = make(map[string]roundAttribute)
	attributes := teststack.Nested(m, "MessageAttributes")
	for name := range attributes {
		fields := teststack.Nested(attributes, name)
		a := roundAttribute{Type: teststack.Text(fields["DataType"])}
		a.Value = teststack.Text(fields[a.field()])
		got.attributes[name] = r.decoded(a)
	}
	return got
}

// decoded reverses [roundAttribute.text].
func (r *round) decoded(a roundAttribute) roundAttribute {
	if a.Type == "Binary" {
		value, err := base64.StdEncoding.DecodeString(a.Value)
		testcheck.Must(r.T, err)
		a.Value = string(value)
	}
	return a
}

// identify takes a message out of its SNS notification, if it is in one, and finds it in the ledger.
func (r *round) identify(got arrival) (*roundMessage, arrival) {
	var notification struct {
		Message           string
		MessageAttributes map[string]roundAttribute
	}
	if json.Unmarshal([]byte(got.body), &notification) == nil {
		got.wrapped = true
		got.body = notification.Message
		got.attributes = make(map[string]roundAttribute)
		for name, a := range notification.MessageAttributes {
			got.attributes[name] = r.decoded(a)
		}
	}

	id, _, _ := strings.Cut(got.body, " ")
	i := slices.IndexFunc(r.messages, func(m *roundMessage) bool { return m.id == id })
	if i < 0 {
		r.T.Fatalf("%.100q has arrived, which nobody has sent", got.body)
	}
	return r.messages[i], got
}

func (r *round) noteArrival(q *roundQueue, got arrival, hiddenUntil time.Time) *debt {
	m, got := r.identify(got)
	return r.noteReceived(q, m, got, hiddenUntil)
}

// deleteMessages deletes messages of one queue in one request.
func (r *round) deleteMessages(receipts []receipt) error {
	return r.settle("DeleteMessage", receipts, object{}, func(got receipt) { r.noteHandled(got.debt, got.queue) })
}

// returnMessages makes messages of one queue visible in one request.
func (r *round) returnMessages(receipts []receipt) error {
	return r.settle("ChangeMessageVisibility", receipts, object{"VisibilityTimeout": 0}, func(got receipt) {
		r.events.Notef("%s is returned to %s", got.id, got.queue.name)
		got.hiddenUntil = time.Time{}
	})
}

func (r *round) settle(action string, receipts []receipt, params object, done func(receipt)) error {
	if len(receipts) == 0 {
		return nil
	}

	var entries []object
	for _, got := range receipts {
		entry := maps.Clone(params)
		entry["ReceiptHandle"] = got.handle
		entries = append(entries, entry)
	}
	errs := r.requestEach(action, receipts[0].queue.name, entries)
	for i, err := range errs {
		if err == nil {
			done(receipts[i])
		}
	}
	return errors.Join(errs...)
}

// fails reports whether the worker of a queue fails a message that it receives now.
func (r *round) fails(d *debt, q *roundQueue) bool {
	return d.poison && (q.name == r.jobs || q.name == r.sibling) && d.failures < roundMaxReceives
}

// take receives once. While a message that others follow may fail, it takes them one at a time, so that a failure does not
// hold up the rest of a batch.
func (r *round) take(queue string) []receipt {
	q := r.queues[queue]
	limit := roundBatch
	if slices.ContainsFunc(r.debtsIn(q), func(d *debt) bool { return r.fails(d, q) && d.group != roundLoneGroup }) {
		limit = 1
	}

	receipts, _ := r.receive(queue, limit, time.Hour) // The ledger shows if a queue keeps failing.
	return receipts
}

// takeTogether receives as several workers do, of which none has finished yet. They take all that a FIFO queue offers, so
// that any message which can overtake another one does so. They take two batches of a standard queue, and return the later
// one first.
func (r *round) takeTogether(queue string) (batches [][]receipt) {
	for len(batches) < 2 || (r.fifo && len(batches) < len(r.debts)) {
		batch := r.take(queue)
		if len(batch) == 0 {
			break
		}
		batches = append(batches, batch)
	}

	if !r.fifo {
		slices.Reverse(batches)
	}
	return batches
}

// work receives once, and settles the messages.
func (r *round) work(queue string) { r.handle(r.take(queue)) }

// handle deletes the messages of one receive, and returns those that fail.
func (r *round) handle(receipts []receipt) {
	var done, failed []receipt
	for _, got := range receipts {
		if r.fails(got.debt, got.queue) {
			got.failures++
			failed = append(failed, got)
		} else {
			done = append(done, got)
		}
	}
	testcheck.Must(r.T, r.deleteMessages(done))
	testcheck.Must(r.T, r.returnMessages(failed))
}

// workOff works until a queue has no visible message. A queue that never ends has repeated a message, which the ledger shows.
func (r *round) workOff(queue string) {
	for range (roundMaxReceives + 1) * len(r.debts) {
		batches := r.takeTogether(queue)
		if len(batches) == 0 {
			return
		}
		for _, batch := range batches {
			r.handle(batch)
		}
	}
}

// drain works until a queue counts no message, and reports whether that has happened.
func (r *round) drain(queue string) bool {
	return r.await(func() bool {
		r.workOff(queue)
		return r.isEmpty(queue)
	})
}

// finish works until all debts are paid, all queues are empty and no subscription lags.
func (r *round) finish() {
	var busy []string
	r.await(func() bool {
		busy = r.laggingSubscriptions()
		for _, q := range r.sortedQueues() {
			if q.name == r.reader {
				r.read()
				continue
			}
			r.workOff(q.name)
			if !r.isEmpty(q.name) {
				busy = append(busy, q.name+" counts messages")
			}
		}
		return len(busy) == 0 && len(r.unpaid()) == 0
	})

	for _, problem := range busy {
		r.T.Errorf("%s after the workers have finished", problem)
	}
}

// isEmpty reports whether a queue counts no messages, and has no task that could write some. It checks that such a queue
// owes nothing, because an operator may then delete it.
func (r *round) isEmpty(queue string) bool {
	if tasks := r.Catalog.Tasks(queue); len(tasks) > 0 && tasks[0].Status.Active() {
		return false
	}

	counts := []string{api.AttrVisible, api.AttrNotVisible, api.AttrDelayed}
	result, _ := r.request("GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": counts}) // A failure has no counts of 0.
	if slices.ContainsFunc(counts, func(name string) bool { return teststack.Nested(result, "Attributes")[name] != "0" }) {
		return false
	}

	for _, d := range r.unpaid() {
		direct := d.forwarder == nil || d.forwarder.queue == queue
		if d.heldBy(r.queues[queue]) && len(d.holders) == 1 && direct && !d.uncounted {
			r.T.Errorf("%s counts no messages, but owes %s", queue, d.id)
			d.uncounted = true // Once is enough.
		}
	}
	return true
}
