package simulation_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const (
	// roundGroups is the number of message groups of the sends, and that of the shards of a sharded queue.
	roundGroups = 2
	// roundLoneGroup is the group of a poison message that no other message follows.
	roundLoneGroup = "lone"
	// roundBatch is the size of a full batch.
	roundBatch = 10
	// roundBulk is the size of an attribute that does not fit into the metadata of a record.
	roundBulk = 5000

	// roundDelivery is the time in which a healthy subscription delivers a message.
	roundDelivery = 300 * time.Millisecond
	// roundRepeatWithin is the deduplication window, less the time that the repetitions may take.
	roundRepeatWithin = 4 * time.Minute
	// roundReuseAfter is the age at which a deduplication ID is certainly forgotten.
	roundReuseAfter = 5*time.Minute + 2*roundSlack
)

// roundMessage is a message that a client has sent, written or published. Its body begins with its ID.
type roundMessage struct {
	id, group, deduplicationID, body string
	// kind is the value of the attribute that filters test.
	kind       string
	attributes map[string]roundAttribute
	// poison means that the workers of jobs and its sibling fail it until it is a dead letter.
	poison bool

	sent         time.Time
	acknowledged bool
	// to is the queue or SNS topic that its request has named. It is empty for topicclient.
	to string
	// repeatable means that a repetition of its request must be dropped, and reusable that its ID has been forgotten.
	repeatable, reusable bool
	// edited means that an operator may have deleted or moved it.
	edited bool
}

type roundAttribute struct{ Type, Value string }

// text returns the value as requests and notifications have it.
func (a roundAttribute) text() string {
	if a.Type == "Binary" {
		return base64.StdEncoding.EncodeToString([]byte(a.Value))
	}
	return a.Value
}

// field returns the name of the parameter that has the value.
func (a roundAttribute) field() string {
	if a.Type == "Binary" {
		return "BinaryValue"
	}
	return "StringValue"
}

func roundGroup(i int) string { return teststack.GroupInShard(i%roundGroups, roundGroups) }

func (r *round) newMessage(group, kind string) *roundMessage {
	number := fmt.Sprint(len(r.messages))
	id := group + "-" + number
	m := &roundMessage{id: id, group: group, deduplicationID: id, body: id + " ü<&>", kind: kind, sent: time.Now()}
	m.attributes = map[string]roundAttribute{"kind": {"String", kind}, "number": {"Number", number}, "bytes": {"Binary", "\xff\x00" + id}}
	r.messages = append(r.messages, m)
	return m
}

func (r *round) newPoison(group string) *roundMessage {
	m := r.newMessage(group, simKinds[0])
	m.poison = true
	return m
}

// newBatch returns messages of all kinds, whose groups have the given prefix. One is bulky.
func (r *round) newBatch(prefix string, size int) (batch []*roundMessage) {
	for i := range size {
		batch = append(batch, r.newMessage(prefix+roundGroup(i), simKinds[i%len(simKinds)]))
	}
	batch[size/2].attributes["bulk"] = roundAttribute{"String", strings.Repeat("x", roundBulk)}
	return batch
}

// withSharedID gives the first two messages, whose groups differ, the same deduplication ID.
func withSharedID(batch []*roundMessage) []*roundMessage {
	batch[1].deduplicationID = batch[0].deduplicationID
	return batch
}

// withoutIDs leaves the deduplication IDs to the receiver.
func withoutIDs(batch []*roundMessage) []*roundMessage {
	for _, m := range batch {
		m.deduplicationID = ""
	}
	return batch
}

// produce sends, writes and publishes in every way that the state does not block, and waits for the deliveries.
func (r *round) produce() {
	r.splitTopics()
	if !r.blocked {
		r.sendToEachGroup()
		r.write(withSharedID(r.newBatch("", 3))...)
		r.send(r.jobs, withSharedID(r.newBatch("", 4))...)
		r.send(r.sibling, r.newMessage(roundGroup(0), simKinds[0]))
	}
	r.publishEachKind()
	r.publish(r.newBatch("published.", 3)...)
	testcheck.Sleep(time.Second)
}

func (r *round) sendToEachGroup() {
	for i := range roundGroups {
		r.send(r.jobs, r.newMessage(roundGroup(i), simKinds[i]))
	}
}

// publishEachKind publishes a message of two kinds, and a second one that the first filter matches. That one is larger than
// the smallest MaximumMessageSize. It has too many attributes for a raw delivery, unless its verdict would have to wait.
func (r *round) publishEachKind() {
	r.publish(r.newMessage("published."+roundGroup(0), simKinds[0]))
	r.publish(r.newMessage("published."+roundGroup(0), simKinds[1]))

	large := r.newMessage("published."+roundGroup(1), simKinds[0])
	large.attributes["padding"] = roundAttribute{"String", strings.Repeat("x", api.MinMessageBytes)}
	for (!r.subscriptionOf(r.jobs).raw || !r.blocked) && len(large.attributes) < simCrowd {
		large.attributes[fmt.Sprint("extra", len(large.attributes))] = roundAttribute{"String", "x"}
	}
	r.publish(large)
}

// noteRequest records the result of the request that has submitted a new message to a YDB topic.
func (r *round) noteRequest(log *roundLog, m *roundMessage, err error) {
	r.events.Notef("%s is submitted to %q: %v", m.id, m.to, err)
	if errors.Is(err, errNoEffect) {
		return
	}
	if err != nil && !r.state.obstructs {
		r.T.Errorf("%s was not acknowledged: %v", m.id, err)
	}

	m.acknowledged = err == nil
	m.repeatable = m.acknowledged && r.fifo
	r.store(log, record{roundMessage: m, optional: mayTakeEffect.covers(err != nil)})
}

// send sends new messages to a queue if it exists, and reports whether all were acknowledged.
func (r *round) send(queue string, messages ...*roundMessage) bool {
	q := r.queues[queue]
	if q == nil {
		return false
	}

	errs := r.requestSend(queue, messages)
	seen := make(map[string]bool)
	for i, m := range messages {
		m.to = queue
		if duplicate := r.fifo && !q.perGroup && seen[m.deduplicationID]; !duplicate {
			r.noteRequest(q.log, m, errs[i])
		}
		seen[m.deduplicationID] = m.deduplicationID != ""
	}
	return errors.Join(errs...) == nil
}

// requestSend calls SendMessage, or SendMessageBatch for several messages, and returns the error of each.
func (r *round) requestSend(queue string, messages []*roundMessage) []error {
	var entries []object
	for _, m := range messages {
		attributes := object{}
		for name, a := range m.attributes {
			attributes[name] = object{"DataType": a.Type, a.field(): a.text()}
		}
		entry := object{"MessageBody": m.body, "MessageGroupId": m.group, "MessageAttributes": attributes}
		if r.fifo && m.deduplicationID != "" {
			entry["MessageDeduplicationId"] = m.deduplicationID
		}
		entries = append(entries, entry)
	}
	return r.requestEach("SendMessage", queue, entries)
}

// requestEach calls an action for one entry, or its batch variant for several, and returns the error of each.
func (r *round) requestEach(action, queue string, entries []object) []error {
	if len(entries) == 1 {
		entries[0]["QueueUrl"] = queue
		_, err := r.request(action, entries[0])
		return []error{err}
	}

	for i, entry := range entries {
		entry["Id"] = fmt.Sprint(i)
	}
	result, err := r.request(action+"Batch", object{"QueueUrl": queue, "Entries": entries})
	errs := slices.Repeat([]error{err}, len(entries))

	failed, _ := result["Failed"].([]any)
	for _, item := range failed {
		failure, _ := item.(object)
		i := slices.IndexFunc(entries, func(entry object) bool { return entry["Id"] == failure["Id"] })
		errs[i] = fmt.Errorf("%sBatch: %v", action, failure)
		if failure["SenderFault"] == true {
			errs[i] = fmt.Errorf("%w (%w)", errs[i], errNoEffect)
		}
	}
	return errs
}

// publish publishes new messages if the SNS topic exists.
func (r *round) publish(messages ...*roundMessage) {
	log := r.topics[r.topic]
	if log == nil {
		return
	}

	for i, err := range r.requestPublish(messages) {
		messages[i].to = r.topic
		r.noteRequest(log, messages[i], err)
	}
}

// requestPublish calls Publish, or PublishBatch for several messages, and returns the error of each.
func (r *round) requestPublish(messages []*roundMessage) []error {
	params := []string{"TopicArn", teststack.TopicARNPrefix + r.topic}
	if len(messages) == 1 {
		_, err := r.requestSNS("Publish", append(params, r.publishParams("", messages[0])...)...)
		return []error{err}
	}

	for i, m := range messages {
		prefix := fmt.Sprintf("PublishBatchRequestEntries.member.%d.", i+1)
		params = append(params, prefix+"Id", fmt.Sprint(i))
		params = append(params, r.publishParams(prefix, m)...)
	}
	got, err := r.requestSNS("PublishBatch", params...)
	if err == nil && len(got.Texts["MessageId"]) != len(messages) {
		err = fmt.Errorf("PublishBatch has failed in part: %s", got.Text("Message"))
	}
	return slices.Repeat([]error{err}, len(messages))
}

func (r *round) publishParams(prefix string, m *roundMessage) []string {
	params := []string{prefix + "Message", m.body, prefix + "MessageGroupId", m.group}
	if r.fifo && m.deduplicationID != "" {
		params = append(params, prefix+"MessageDeduplicationId", m.deduplicationID)
	}
	for i, name := range slices.Sorted(maps.Keys(m.attributes)) {
		a := m.attributes[name]
		entry := fmt.Sprintf("%sMessageAttributes.entry.%d.", prefix, i+1)
		params = append(params, entry+"Name", name, entry+"Value.DataType", a.Type, entry+"Value."+a.field(), a.text())
	}
	return params
}

// forgetRequests keeps the clients from repeating the selected requests, whose IDs may have been forgotten.
func (r *round) forgetRequests(selected func(*roundMessage) bool) {
	for _, m := range r.messages {
		if selected(m) {
			m.repeatable = false
		}
	}
}

// noteIDsCleared records that a queue or SNS topic has forgotten all deduplication IDs, including those of topicclient.
func (r *round) noteIDsCleared(name string) {
	for _, m := range r.messages {
		m.reusable = m.reusable || (m.repeatable && m.to == name)
	}
	r.forgetRequests(func(m *roundMessage) bool { return m.to == name || m.to == "" })
}

// repeatRequests repeats the recent FIFO requests, as clients do whose responses were lost. It also submits new messages
// with the IDs that have been forgotten.
func (r *round) repeatRequests() {
	again := make(map[string][]*roundMessage)
	for _, m := range r.messages {
		switch age := time.Since(m.sent); {
		case m.repeatable && age < roundRepeatWithin:
			again[m.to] = append(again[m.to], m)
		case m.reusable, m.repeatable && age > roundReuseAfter:
			r.reuseID(m)
		}
	}

	for _, to := range slices.Sorted(maps.Keys(again)) {
		for batch := range slices.Chunk(again[to], roundBatch) {
			var errs []error
			switch to {
			case "":
				errs = []error{r.requestWrite(batch)}
			case r.topic:
				errs = r.requestPublish(batch)
			default:
				errs = r.requestSend(to, batch)
			}
			r.events.Notef("%d requests from %s on are repeated: %v", len(batch), batch[0].id, errors.Join(errs...))
		}
	}
}

// reuseID submits a new message with the deduplication ID of an earlier one, if that was the earlier one's own.
func (r *round) reuseID(earlier *roundMessage) {
	earlier.repeatable = false
	earlier.reusable = false
	if earlier.deduplicationID != earlier.id {
		return
	}

	m := r.newMessage(earlier.group, earlier.kind)
	m.deduplicationID = earlier.deduplicationID
	switch earlier.to {
	case "":
		r.write(m)
	case r.topic:
		r.publish(m)
	default:
		r.send(earlier.to, m)
	}
}
