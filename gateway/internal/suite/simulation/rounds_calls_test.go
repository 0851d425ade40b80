package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/api"
	"sqsgate/gateway/operator"
	"sqsgate/gateway/sns"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// roundCall is a call that a round makes. Its values are those most likely to harm a message.
type roundCall struct {
	// name begins with the action, followed by the attribute if the call sets one.
	name string
	// send makes the call, and returns an error if it is refused.
	send func(*round) error
	// effect, if set, updates the ledger and the subscription after the call is accepted.
	effect func(*round)
	// undo, if set, reverts a call that rightly keeps messages waiting.
	undo func(*round)
	// forbidden means that the server refuses the call in every state.
	forbidden bool
}

func (c roundCall) variant(text string) roundCall {
	c.name += " " + text
	return c
}

func (c roundCall) withEffect(effect func(*round)) roundCall {
	c.effect = effect
	return c
}

func (c roundCall) withUndo(undo func(*round)) roundCall {
	c.undo = undo
	return c
}

func (c roundCall) alwaysRefused() roundCall {
	c.forbidden = true
	return c
}

// after returns a call that first makes another one, on which it depends.
func (c roundCall) after(first roundCall) roundCall {
	second := c.send
	c.send = func(r *round) error {
		if err := first.send(r); err != nil {
			return err
		}
		return second(r)
	}
	return c
}

func roundCalls(n roundNames) []roundCall {
	return slices.Concat(queueCalls(n), messageCalls(n), queueAttributeCalls(n), operatorCalls(n), topicCalls(n), topicAttributeCalls(n), subscriptionCalls(n))
}

// TestRoundsCoverEveryCall fails until a new action or attribute has a call in roundCalls.
func TestRoundsCoverEveryCall(t *testing.T) {
	required := append(sns.Actions(), "sns:PublishBatch")
	teststack.Run(t, teststack.Options{}, func(_ *testing.T, s *teststack.Stack) { required = append(required, s.Server.Actions()...) })
	for _, action := range operator.Actions() {
		required = append(required, "messages "+action.Name)
	}
	for action, attributes := range map[string][]string{
		"SetQueueAttributes":            api.QueueAttributeNames(),
		"sns:SetTopicAttributes":        sns.TopicAttributeNames(),
		"sns:SetSubscriptionAttributes": sns.SubscriptionAttributeNames(),
	} {
		for _, attribute := range attributes {
			required = append(required, action+" "+attribute)
		}
	}

	calls := roundCalls(newRoundNames(true))
	for _, name := range required {
		if !slices.ContainsFunc(calls, func(c roundCall) bool { return strings.HasPrefix(c.name+" ", name+" ") }) {
			t.Errorf("no round calls %s; add it to roundCalls", name)
		}
	}

	for _, state := range roundStates() {
		for _, name := range state.risks {
			if !slices.ContainsFunc(calls, func(c roundCall) bool { return c.name == name }) {
				t.Errorf("the state %q has the risk %q, which is no call", state.name, name)
			}
		}
	}
}

func sqsCall(action string, params object) roundCall {
	return roundCall{name: action, send: func(r *round) error {
		_, err := r.request(action, params)
		return err
	}}
}

// deleting marks a call as an order to delete the messages of a queue. It may have taken effect even if it fails.
func (c roundCall) deleting(queue string) roundCall {
	send := c.send
	c.send = func(r *round) error {
		r.forgive(queue, 0)
		return send(r)
	}
	return c
}

func queueCalls(n roundNames) []roundCall {
	jobs := object{"QueueUrl": n.jobs}
	deadARN := teststack.QueueARNPrefix + n.dead
	tag := sqsCall("TagQueue", object{"QueueUrl": n.jobs, "Tags": object{"team": "shop"}})
	permit := sqsCall("AddPermission", object{"QueueUrl": n.jobs, "Label": "shop", "AWSAccountIds": []string{"111122223333"}, "Actions": []string{"SendMessage"}})
	late := n.jobs + "@late" + n.suffix
	hasty := n.queueAttributes(api.AttrRetention, "60", api.AttrTopicRetention, "1")

	return []roundCall{
		sqsCall("CreateQueue", object{"QueueName": late, "Attributes": hasty}).variant("on the same topic").
			withUndo(func(r *round) { r.Call("DeleteQueue", object{"QueueUrl": late}) }),
		deleteQueueCall(n.jobs).variant("jobs"),
		deleteQueueCall(n.dead).variant("dead"),
		sqsCall("PurgeQueue", jobs).deleting(n.jobs).variant("jobs").withEffect((*round).forgetSends),
		sqsCall("PurgeQueue", object{"QueueUrl": n.dead}).deleting(n.dead).variant("dead"),

		sqsCall("GetQueueAttributes", object{"QueueUrl": n.jobs, "AttributeNames": []string{api.AttrAll}}),
		sqsCall("GetQueueUrl", object{"QueueName": n.jobs}),
		sqsCall("ListQueues", object{}),
		sqsCall("ListQueueTags", jobs),
		sqsCall("ListDeadLetterSourceQueues", object{"QueueUrl": n.dead}),
		sqsCall("ListMessageMoveTasks", object{"SourceArn": deadARN}),
		tag,
		sqsCall("UntagQueue", object{"QueueUrl": n.jobs, "TagKeys": []string{"team"}}).after(tag),
		permit,
		sqsCall("RemovePermission", object{"QueueUrl": n.jobs, "Label": "shop"}).after(permit),

		sqsCall("StartMessageMoveTask", object{"SourceArn": deadARN}).variant("to the source"),
		sqsCall("StartMessageMoveTask", object{"SourceArn": deadARN, "DestinationArn": teststack.QueueARNPrefix + n.parking}).variant("to parking"),
		{name: "CancelMessageMoveTask", send: (*round).cancelMoveTask},
	}
}

func deleteQueueCall(queue string) roundCall {
	return sqsCall("DeleteQueue", object{"QueueUrl": queue}).deleting(queue).withEffect(func(r *round) {
		r.queues = slices.DeleteFunc(r.queues, func(name string) bool { return name == queue })
		if queue == r.jobs {
			r.subscription.unreachable = true
		}
	})
}

// forgetSends keeps the clients from repeating their sends, because a purge clears the deduplication IDs.
func (r *round) forgetSends() {
	for _, m := range r.messages {
		if !m.published {
			m.repeat = nil
		}
	}
}

// cancelMoveTask starts a slow task, and cancels it if it has enough messages to be still running.
func (r *round) cancelMoveTask() error {
	task, err := r.request("StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + r.dead, "MaxNumberOfMessagesPerSecond": 1})
	if err != nil {
		return err
	}

	testcheck.Sleep(1500 * time.Millisecond)
	if r.Catalog.Tasks(r.dead)[0].Status.Active() {
		_, err = r.request("CancelMessageMoveTask", object{"TaskHandle": task["TaskHandle"]})
	}
	return err
}

func messageCalls(n roundNames) []roundCall {
	return []roundCall{
		{name: "SendMessage", send: func(r *round) error {
			r.sendToEachGroup()
			return nil
		}},
		{name: "SendMessageBatch", send: func(r *round) error {
			m := r.newMessage(teststack.GroupInShard(0, roundGroups), "")
			err := r.requestBatch("SendMessageBatch", r.entry(m))
			r.owe(m, err == nil)
			return err
		}},
		sqsCall("ReceiveMessage", object{"QueueUrl": n.jobs, "MaxNumberOfMessages": 10, "VisibilityTimeout": 1}),
		receiptCall("DeleteMessage", (*round).deleteMessage),
		receiptCall("ChangeMessageVisibility", (*round).returnMessage),
		receiptCall("DeleteMessageBatch", func(r *round, got receipt) error {
			err := r.requestBatch("DeleteMessageBatch", object{"ReceiptHandle": got.handle})
			if err == nil {
				r.noteHandled(got.roundMessage, got.queue)
			}
			return err
		}),
		receiptCall("ChangeMessageVisibilityBatch", func(r *round, got receipt) error {
			return r.requestBatch("ChangeMessageVisibilityBatch", object{"ReceiptHandle": got.handle, "VisibilityTimeout": 15})
		}),
	}
}

// receiptCall returns a call that receives a message from jobs, and settles it.
func receiptCall(action string, settle func(*round, receipt) error) roundCall {
	return roundCall{name: action, send: func(r *round) error {
		receipts := r.receive(r.jobs, 1)
		if len(receipts) == 0 {
			return errors.New("no message is visible")
		}
		return settle(r, receipts[0])
	}}
}

// requestBatch sends a batch with one entry to jobs.
func (r *round) requestBatch(action string, entry object) error {
	entry["Id"] = "only"
	result, err := r.request(action, object{"QueueUrl": r.jobs, "Entries": []object{entry}})
	if failed, _ := result["Failed"].([]any); len(failed) > 0 {
		return fmt.Errorf("%s: %v", action, failed)
	}
	return err
}

// setQueueCall returns a call that sets an attribute of a queue. pairs has its name and value, and those of any attribute
// that it needs.
func setQueueCall(queue string, pairs ...string) roundCall {
	return sqsCall("SetQueueAttributes", teststack.SetAttributesParams(queue, attributesOf(pairs))).variant(pairs[0])
}

func queueAttributeCalls(n roundNames) []roundCall {
	set := func(pairs ...string) roundCall { return setQueueCall(n.jobs, pairs...) }
	shorten := func(queue string, more ...string) roundCall {
		return setQueueCall(queue, append([]string{api.AttrRetention, seconds(roundShortPeriod)}, more...)...).
			withEffect(func(r *round) { r.forgive(queue, roundShortPeriod) })
	}
	misdirect := set(api.AttrPolicy, teststack.Policy(teststack.GrantToTopic("another"))).
		withEffect(func(r *round) { r.subscription.unreachable = true }).
		withUndo(func(r *round) {
			testcheck.Sleep(roundLongLag)
			r.restore(api.AttrPolicy, r.grant())
		})

	calls := []roundCall{
		set(api.AttrVisibilityTimeout, "0"),
		set(api.AttrDelaySeconds, "5"),
		set(api.AttrWait, "1"),
		set(api.AttrMaximumMessageSize, fmt.Sprint(api.MinMessageBytes)),
		shorten(n.jobs),
		shorten(n.jobs, api.AttrTopicRetention, "1").variant("and the topic's"),
		shorten(n.dead).variant("of dead"),
		misdirect,
		set(api.AttrRedrivePolicy, teststack.RedrivePolicy(n.parking, 1)),
		set(api.AttrRedrivePolicy, "").variant("removed"),
		setQueueCall(n.dead, api.AttrRedriveAllowPolicy, `{"redrivePermission":"denyAll"}`),
		set(api.AttrKmsKey, "alias/key"),
		set(api.AttrKmsReuse, "60"),
		set(api.AttrManagedSSE, "false"),
		set(api.AttrMinActivePartitions, "4"),
		set(api.AttrMaxActivePartitions, "1"),
		set(api.AttrPartitionWriteSpeedBytes, "131072"),
		set(api.AttrTopicRetention, "1"),
		setQueueCall(n.dead, api.AttrTopicRetention, "1").variant("of dead"),
		set(api.AttrDecodeBodies, "true"),
		set(api.AttrShards, "3").alwaysRefused(),
		set(api.AttrFifoQueue, fmt.Sprint(!n.fifo)).alwaysRefused(),
	}
	if !n.fifo {
		return calls
	}

	perGroup := set(api.AttrDeduplicationScope, api.ScopeMessageGroup)
	sendAndEmpty := roundCall{send: func(r *round) error { // Only an empty queue may change back.
		r.sendToEachGroup()
		r.workOff(r.jobs)
		return nil
	}}
	return append(calls,
		set(api.AttrContentBased, "true"),
		perGroup,
		set(api.AttrDeduplicationScope, api.ScopeQueue).variant("and back").after(sendAndEmpty).after(perGroup),
		set(api.AttrThroughputLimit, "perMessageGroupId", api.AttrDeduplicationScope, api.ScopeMessageGroup),
		set(api.AttrDefaultGroup, api.GroupSingle).alwaysRefused(),
	)
}

func operatorCalls(n roundNames) []roundCall {
	edit := func(action, queue, to string) roundCall {
		return roundCall{name: "messages " + action, send: func(r *round) error {
			ctx, cancel := context.WithTimeout(r.T.Context(), 10*time.Second)
			defer cancel()
			result, err := r.Server.Overview().EditMessages(ctx, queue, admin.Edit{Action: action, To: to, All: true})
			r.events.Notef("%s: %+v", action, result)
			return err
		}}
	}

	return []roundCall{
		edit(operator.Delete, n.jobs, "").deleting(n.jobs).variant("in jobs"),
		edit(operator.Delete, n.dead, "").deleting(n.dead).variant("in dead"),
		edit(operator.Release, n.jobs, ""),
		edit(operator.Redrive, n.jobs, n.dead).variant("from jobs to dead"),
		edit(operator.Redrive, n.jobs, n.parking).variant("from jobs to parking"),
		edit(operator.Redrive, n.dead, "").variant("from dead to the source"),
		edit(operator.Redrive, n.dead, n.parking).variant("from dead to parking"),
		{name: "replay", send: (*round).replay},
	}
}

// replay sends the deleted messages of jobs again, so each of them may be handled a second time.
func (r *round) replay() error {
	for _, m := range r.messages {
		m.own.most += m.own.handled
	}

	ctx, cancel := context.WithTimeout(r.T.Context(), 10*time.Second)
	defer cancel()
	_, err := r.Server.Overview().StartReplay(ctx, r.jobs, admin.ReplayRequest{All: true})
	return err
}
