package simulation_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func sqsCall(action string, params object) roundCall {
	return roundCall{name: action, send: func(r *round) error {
		_, err := r.request(action, params)
		return err
	}}
}

func attributesOf(pairs []string) object {
	attributes := object{}
	for pair := range slices.Chunk(pairs, 2) {
		attributes[pair[0]] = pair[1]
	}
	return attributes
}

// grant returns the queue policy that allows the deliveries of both SNS topics.
func (n roundNames) grant() string {
	return teststack.Policy(teststack.GrantToTopic(n.topic), teststack.GrantToTopic(n.feed))
}

// createQueueCall returns a call that creates a queue with workers. pairs has names and values of its attributes.
func (n roundNames) createQueueCall(name string, pairs ...string) roundCall {
	attributes := attributesOf(pairs)
	attributes[api.AttrPolicy] = n.grant()
	if n.fifo {
		attributes[api.AttrFifoQueue] = "true"
	}

	return sqsCall("CreateQueue", object{"QueueName": name, "Attributes": attributes}).withEffect(func(r *round) {
		if attributes[api.AttrTopicRetention] != nil { // The new queue may already miss old messages.
			r.logs[r.jobs].trimmed = true
		}
		r.noteAttributes(r.addQueue(name), pairs)
	})
}

func (n roundNames) createSiblingCall() roundCall {
	return n.createQueueCall(n.sibling, n.siblingAttributes()...)
}

func (n roundNames) siblingAttributes() []string {
	return []string{api.AttrRedrivePolicy, teststack.RedrivePolicy(n.rejected, roundMaxReceives)}
}

// setQueueCall returns a call that sets an attribute of a queue. pairs has its name and value, and those of any attribute
// that it needs.
func setQueueCall(queue string, pairs ...string) roundCall {
	return sqsCall("SetQueueAttributes", teststack.SetAttributesParams(queue, attributesOf(pairs))).variant(pairs[0]).
		withEffect(func(r *round) { r.noteAttributes(r.queues[queue], pairs) })
}

func shortenCall(queue string, more ...string) roundCall {
	return setQueueCall(queue, append([]string{api.AttrRetention, seconds(roundShortPeriod)}, more...)...)
}

func denyCall(queue string) roundCall {
	return setQueueCall(queue, api.AttrPolicy, teststack.Policy(teststack.Statement("Deny", teststack.SNSPrincipal, "sqs:SendMessage")))
}

// noteAttributes records the attributes of a queue that decide what it owes.
func (r *round) noteAttributes(q *roundQueue, pairs []string) {
	for pair := range slices.Chunk(pairs, 2) {
		switch name, value := pair[0], pair[1]; name {
		case api.AttrRetention:
			period, err := strconv.Atoi(value)
			testcheck.Must(r.T, err)
			r.expire()
			q.retention = time.Duration(period) * time.Second
			r.expire()
		case api.AttrTopicRetention:
			q.log.trimmed = true
		case api.AttrDeduplicationScope:
			q.perGroup = value == api.ScopeMessageGroup
		case api.AttrDelaySeconds:
			for _, d := range r.debtsIn(q) {
				d.due = time.Time{}
			}
		case api.AttrRedrivePolicy:
			q.deadLetters, q.maxReceives = r.parseRedrivePolicy(value)
			for _, d := range r.debtsIn(q) {
				r.applyRedrivePolicy(d)
			}
		case api.AttrPolicy:
			q.denies = value != r.grant()
			if q.denies {
				r.divert(r.subscriptionOf(q.name))
			}
		}
	}
}

// parseRedrivePolicy parses the policy of a queue or subscription, which may be empty.
func (r *round) parseRedrivePolicy(text string) (deadLetters string, maxReceives int) {
	var policy struct {
		DeadLetterTargetArn string
		MaxReceiveCount     json.Number
	}
	if text != "" {
		testcheck.Must(r.T, json.Unmarshal([]byte(text), &policy))
	}
	count, _ := policy.MaxReceiveCount.Int64() // A subscription's policy has none.
	return strings.TrimPrefix(policy.DeadLetterTargetArn, teststack.QueueARNPrefix), int(count)
}

func queueCalls(n roundNames) []roundCall {
	jobs := object{"QueueUrl": n.jobs}
	tag := sqsCall("TagQueue", object{"QueueUrl": n.jobs, "Tags": object{"team": "shop"}})
	permit := func(label string) roundCall {
		return sqsCall("AddPermission", object{"QueueUrl": n.jobs, "Label": label, "AWSAccountIds": []string{"111122223333"}, "Actions": []string{"SendMessage"}})
	}
	late := n.jobs + "@late" + n.suffix

	calls := []roundCall{
		n.createQueueCall(late, api.AttrRetention, seconds(roundLongPeriod)).variant("on the same topic"),
		n.createQueueCall(late, api.AttrRetention, "60", api.AttrTopicRetention, "1").variant("on the same topic with short periods"),
	}
	return append(calls, mild(
		n.createQueueCall(n.undelivered).variant("that exists"),

		sqsCall("GetQueueAttributes", object{"QueueUrl": n.jobs, "AttributeNames": []string{api.AttrAll}}),
		sqsCall("GetQueueUrl", object{"QueueName": n.jobs}),
		sqsCall("ListQueues", object{}),
		sqsCall("ListQueueTags", jobs),
		sqsCall("ListDeadLetterSourceQueues", object{"QueueUrl": n.dead}),
		sqsCall("ListMessageMoveTasks", object{"SourceArn": teststack.QueueARNPrefix + n.dead}),
		tag,
		inTurn("UntagQueue", tag, sqsCall("UntagQueue", object{"QueueUrl": n.jobs, "TagKeys": []string{"team"}})),
		permit("billing"),
		inTurn("RemovePermission", permit("shop"), sqsCall("RemovePermission", object{"QueueUrl": n.jobs, "Label": "shop"})),
	)...)
}

func queueAttributeCalls(n roundNames) []roundCall {
	set := func(pairs ...string) roundCall { return setQueueCall(n.jobs, pairs...) }
	ofSibling := func(c roundCall) roundCall { return c.variant("of sibling").needing(shared) }
	allow := set(api.AttrPolicy, n.grant())
	publishAndWait := act("publish", func(r *round) {
		r.publishEachKind()
		testcheck.Sleep(roundSlack)
	})
	// The denial is too short to discard anything, so the model ignores it.
	denyBriefly := inTurn(setQueue+"Policy for a moment", allow, denyCall(n.jobs).withEffect(nil), publishAndWait, allow)
	declareGrant := roundCall{name: "restart and declare a Policy", effect: allow.effect, send: func(r *round) error {
		r.replaceGateway()
		return r.TryDeclare(teststack.DeclaredQueue(n.jobs, teststack.Attributes{api.AttrPolicy: n.grant()}))
	}}

	calls := []roundCall{
		set(api.AttrDelaySeconds, "5"),
		set(api.AttrMaximumMessageSize, fmt.Sprint(api.MinMessageBytes)),
		shortenCall(n.jobs),
		shortenCall(n.jobs, api.AttrTopicRetention, "1").variant("and the topic's"),
		inTurn(setQueue+"MessageRetentionPeriod and back", shortenCall(n.jobs), set(api.AttrRetention, seconds(roundLongPeriod))),
		shortenCall(n.dead).variant("of dead"),
		ofSibling(shortenCall(n.sibling, api.AttrTopicRetention, "1")),

		set(api.AttrPolicy, teststack.Policy(teststack.GrantToTopic("another"))).withUndo((*round).liftDenial),
		denyBriefly,
		declareGrant,

		set(api.AttrRedrivePolicy, teststack.RedrivePolicy(n.parking, 1)),
		set(api.AttrRedrivePolicy, "").variant("removed"),
		ofSibling(inTurn(setQueue+"Policy and RedrivePolicy", denyCall(n.sibling), setQueueCall(n.sibling, api.AttrRedrivePolicy, ""))),
		set(api.AttrTopicRetention, "1"),
	}
	calls = append(calls, mild(
		set(api.AttrVisibilityTimeout, "0"),
		set(api.AttrWait, "1"),
		setQueueCall(n.dead, api.AttrRedriveAllowPolicy, `{"redrivePermission":"denyAll"}`),
		set(api.AttrKmsKey, "alias/key"),
		set(api.AttrKmsReuse, "60"),
		set(api.AttrManagedSSE, "false"),
		set(api.AttrMinActivePartitions, "4"),
		set(api.AttrMaxActivePartitions, "4"),
		set(api.AttrPartitionWriteSpeedBytes, "131072"),
		setQueueCall(n.dead, api.AttrTopicRetention, "1").variant("of dead"),
		set(api.AttrDecodeBodies, "true").needing(compressed),
		set(api.AttrShards, "3").alwaysRefused(),
		set(api.AttrFifoQueue, fmt.Sprint(!n.fifo)).alwaysRefused(),
	)...)
	if !n.fifo {
		return calls
	}

	narrow := set(api.AttrDeduplicationScope, api.ScopeMessageGroup)
	sendAndEmpty := act("send and work", func(r *round) { // Only an empty queue may change back.
		r.sendToEachGroup()
		r.workOff(r.jobs)
	})
	sendByContent := act("send without IDs", func(r *round) { r.send(n.jobs, withoutIDs(r.newBatch("", 3))...) })
	byContent := inTurn(setQueue+api.AttrContentBased, set(api.AttrContentBased, "true"), sendByContent)
	calls = append(calls, mild(byContent, set(api.AttrDefaultGroup, api.GroupSingle).alwaysRefused())...)
	return append(calls,
		narrow,
		ofSibling(setQueueCall(n.sibling, api.AttrDeduplicationScope, api.ScopeMessageGroup)),
		inTurn(narrow.name+" and back", narrow, sendAndEmpty, set(api.AttrDeduplicationScope, api.ScopeQueue)).oftenRefused(),
		set(api.AttrThroughputLimit, "perMessageGroupId", api.AttrDeduplicationScope, api.ScopeMessageGroup),
	)
}
