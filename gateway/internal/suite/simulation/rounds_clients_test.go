package simulation_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const (
	// roundGroups is the number of message groups of the sends, and also that of the publications.
	roundGroups = 2
	// roundPatience is how long the workers wait for a message that is owed, and a client for a store to accept a send.
	// A full store must keep the deleted messages of a FIFO queue until their deduplication window has ended.
	roundPatience = 7 * time.Minute
	// roundRepeatWithin is the deduplication window, less the time that the repetitions may take.
	roundRepeatWithin = 4 * time.Minute
)

// backOff pauses a client that has been waiting since began. The pauses grow, so that a long wait costs few requests.
func backOff(began time.Time) { testcheck.Sleep(time.Second + time.Since(began)/4) }

// request sends an SQS request that may be refused, and returns its result.
func (r *round) request(action string, params object) (object, error) {
	got, err := r.Do(r.T.Context(), r.Request(action, params))
	testcheck.Must(r.T, err)

	result := object{}
	if len(got.Body) > 0 {
		testcheck.Must(r.T, json.Unmarshal(got.Body, &result))
	}
	return result, r.refusal(action, got.Status, teststack.Text(result["message"]))
}

// requestSNS sends an SNS request that may be refused.
func (r *round) requestSNS(action string, params ...string) error {
	got := r.DoSNS(r.SNSRequest(action, params...))
	return r.refusal(action, got.Status, got.Text("Message"))
}

// refusal returns the error of a response, and checks that it gives a reason.
func (r *round) refusal(action string, status int, reason string) error {
	if status == http.StatusOK {
		return nil
	}
	if status == http.StatusInternalServerError || reason == "" {
		r.T.Errorf("%s has failed without a reason: %d %q", action, status, reason)
	}

	err := fmt.Errorf("%s: %d %s", action, status, reason)
	r.events.Notef("%v", err)
	return err
}

// newMessage adds a message to the ledger. Its body begins with its ID, which begins with its group.
func (r *round) newMessage(group, padding string) *roundMessage {
	id := fmt.Sprint(group, "-", len(r.messages))
	m := &roundMessage{id: id, group: group, body: id + " " + padding, sent: time.Now(), holders: []string{r.jobs, r.sibling}}
	r.messages = append(r.messages, m)
	return m
}

// owe records that a message may have reached the YDB topic of jobs, or must reach it if it is certain.
func (r *round) owe(m *roundMessage, certain bool) {
	r.events.Notef("%s is on its way, for certain: %v", m.id, certain)
	for _, queue := range []string{r.jobs, r.sibling} {
		d := r.debtOf(m, queue)
		d.most = 1
		if certain && slices.Contains(r.queues, queue) {
			d.least = 1
		}
	}
}

// submit makes the request of a new message, and reports whether it was acknowledged.
func (r *round) submit(m *roundMessage, request func() error) bool {
	acknowledged := request() == nil
	if acknowledged && r.fifo {
		m.repeat = request
	}
	return acknowledged
}

// entry returns the parameters that SendMessage and an entry of SendMessageBatch have in common.
func (r *round) entry(m *roundMessage) object {
	in := object{"MessageBody": m.body, "MessageGroupId": m.group}
	if r.fifo {
		in["MessageDeduplicationId"] = m.id
	}
	return in
}

// send sends a message, and reports whether it was acknowledged.
func (r *round) send(queue string, m *roundMessage) bool {
	in := r.entry(m)
	in["QueueUrl"] = queue
	return r.submit(m, func() error {
		_, err := r.request("SendMessage", in)
		return err
	})
}

// sendToEachGroup sends a message of each group to jobs, and returns them.
func (r *round) sendToEachGroup() (sent []*roundMessage) {
	for i := range roundGroups {
		m := r.newMessage(teststack.GroupInShard(i, roundGroups), "")
		r.owe(m, r.send(r.jobs, m))
		sent = append(sent, m)
	}
	return sent
}

// publishEachKind publishes a message of each kind that a filter may match, and a second one that the first filter matches.
// If the subscription can deliver it, that one is larger than the smallest MaximumMessageSize and has too many attributes
// for a raw delivery.
func (r *round) publishEachKind() {
	r.publish(shape{kind: simKinds[0]}, r.publishAlone)
	r.publish(shape{kind: simKinds[1]}, r.publishAlone)
	r.publish(shape{kind: simKinds[0], padding: api.MinMessageBytes, crowded: !r.subscription.raw}, r.publishAlone)
}

func (r *round) publishAlone(in []string) error {
	return r.requestSNS("Publish", append([]string{"TopicArn", teststack.TopicARNPrefix + r.topic}, in...)...)
}

// publish publishes a message through a function that takes its parameters.
func (r *round) publish(s shape, request func(in []string) error) {
	m := r.newMessage(fmt.Sprint("published.", s.kind), "")
	m.published = true
	m.raw = r.subscription.raw

	in := append(s.attributes(), "Message", m.body)
	if r.fifo {
		in = append(in, "MessageGroupId", m.group, "MessageDeduplicationId", m.id)
	}
	acknowledged := r.submit(m, func() error { return request(in) })
	if slices.Contains(r.subscription.kinds, s.kind) {
		r.owe(m, acknowledged && !r.subscription.unreachable)
	}
}

// repeatRequests repeats the recent FIFO requests, as clients do whose responses were lost.
func (r *round) repeatRequests() {
	for _, m := range r.messages {
		if m.repeat != nil && time.Since(m.sent) < roundRepeatWithin {
			r.events.Notef("%s is repeated: %v", m.id, m.repeat())
		}
	}
}

// wantSendAccepted checks that the workers have left the server able to store a new message.
func (r *round) wantSendAccepted() {
	for began := time.Now(); time.Since(began) < roundPatience; backOff(began) {
		m := r.newMessage("last", "")
		m.own.most = 1
		if r.send(r.parking, m) {
			m.own.least = 1
			return
		}
	}
	r.T.Errorf("sends still fail %v after the workers have finished", roundPatience)
}

// receipt is a message that a worker holds.
type receipt struct {
	*roundMessage
	queue, handle string
}

// receive makes a short poll. The messages stay in flight for the rest of the round, unless the worker settles them.
func (r *round) receive(queue string, limit int) (receipts []receipt) {
	in := object{"QueueUrl": queue, "MaxNumberOfMessages": limit, "VisibilityTimeout": 3600, "WaitTimeSeconds": 0}
	result, _ := r.request("ReceiveMessage", in) // The ledger shows if a queue keeps failing.
	for _, got := range teststack.MessagesOf(result) {
		body := teststack.Text(got["Body"])
		envelope := struct{ Message string }{body}
		raw := json.Unmarshal([]byte(body), &envelope) != nil

		id, _, _ := strings.Cut(envelope.Message, " ")
		m := r.find(id)
		if m == nil || m.body != envelope.Message {
			r.T.Fatalf("%s has delivered %.100q, which nobody has sent", queue, body)
		}
		if m.published && raw != m.raw {
			r.T.Errorf("%s was published with RawMessageDelivery=%v, but delivered with %v", m.id, m.raw, raw)
		}
		receipts = append(receipts, receipt{m, queue, teststack.Text(got["ReceiptHandle"])})
	}
	return receipts
}

func (r *round) deleteMessage(got receipt) error {
	_, err := r.request("DeleteMessage", object{"QueueUrl": got.queue, "ReceiptHandle": got.handle})
	if err == nil {
		r.noteHandled(got.roundMessage, got.queue)
	}
	return err
}

func (r *round) returnMessage(got receipt) error {
	r.events.Notef("%s is returned to %s", got.id, got.queue)
	_, err := r.request("ChangeMessageVisibility", object{"QueueUrl": got.queue, "ReceiptHandle": got.handle, "VisibilityTimeout": 0})
	return err
}

// fails reports whether the worker of a queue fails a message that it receives now.
func (r *round) fails(m *roundMessage, queue string) bool {
	return m.poison && queue == r.jobs && m.failures < roundMaxReceives
}

// work receives once, settles the messages, and reports whether there were any. While a message may fail, it takes them
// one at a time, so that a failure does not hold up the rest of a batch.
func (r *round) work(queue string) bool {
	limit := 10
	if slices.ContainsFunc(r.messages, func(m *roundMessage) bool { return r.fails(m, queue) }) {
		limit = 1
	}

	receipts := r.receive(queue, limit)
	for _, got := range receipts {
		if r.fails(got.roundMessage, queue) {
			got.failures++
			testcheck.Must(r.T, r.returnMessage(got))
		} else {
			testcheck.Must(r.T, r.deleteMessage(got))
		}
	}
	return len(receipts) > 0
}

// workOff works until a queue has no visible message. A queue that never ends has repeated a message, which the ledger shows.
func (r *round) workOff(queue string) {
	for range (roundMaxReceives + 1) * len(r.messages) {
		if !r.work(queue) {
			return
		}
	}
}

// finish works until all debts are paid and all queues are empty.
func (r *round) finish() {
	for began := time.Now(); time.Since(began) < roundPatience; backOff(began) {
		busy := slices.DeleteFunc(slices.Clone(r.queues), r.isEmpty)
		if len(busy) == 0 && !r.unpaid() {
			return
		}
		for _, queue := range busy {
			r.workOff(queue)
		}
	}

	for _, queue := range r.queues {
		if !r.isEmpty(queue) {
			r.T.Errorf("%s still has messages after the workers have tried for %v", queue, roundPatience)
		}
	}
}

// isEmpty reports whether a queue counts no messages, and has no task that could write some.
func (r *round) isEmpty(queue string) bool {
	counts := []string{api.AttrVisible, api.AttrNotVisible, api.AttrDelayed}
	result, _ := r.request("GetQueueAttributes", object{"QueueUrl": queue, "AttributeNames": counts}) // A failure has no counts of 0.
	counted := slices.ContainsFunc(counts, func(name string) bool { return teststack.Nested(result, "Attributes")[name] != "0" })

	tasks := r.Catalog.Tasks(queue)
	return !counted && (len(tasks) == 0 || !tasks[0].Status.Active())
}
