package access_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// This file has the calls of TestSharingProperty. Each asks the oracle first, and updates it if the call succeeds.

var (
	sharingQueues = []string{"a", "a@x", "a@y", "b", "b@x", "c"}
	sharingTopics = []string{"t", "u"}
)

// deniedRetryPeriod is how long a subscription retries a denied message before it turns to its dead-letter queue.
const deniedRetryPeriod = 20 * time.Second

// result is the outcome of a call.
type result struct {
	ok, denied bool
	bodies     []string // of a receive
	handle     string   // of a move task
	arn        string   // of a subscription
}

func (w *sharingRun) resultOf(status int, a *actor, action string, params any) result {
	w.note("%s %s %v: %d", a.name, action, params, status)
	w.require(status < http.StatusInternalServerError, "%s failed with %d", action, status)
	if action != "CreateQueue" {
		w.explainQueues(a)
	}
	w.succeeded = w.succeeded || status == http.StatusOK
	return result{ok: status == http.StatusOK, denied: status == http.StatusForbidden}
}

func (w *sharingRun) callSQS(a *actor, action string, params object) result {
	s := w.stack
	got, err := s.Do(w.t.Context(), s.Sign("sqs", a.name, s.Request(action, params)))
	testcheck.Must(w.t, err)
	res := w.resultOf(got.Status, a, action, params)
	if len(got.Body) > 0 {
		var out struct {
			TaskHandle string
			Messages   []struct{ Body string }
		}
		testcheck.Must(w.t, json.Unmarshal(got.Body, &out))
		res.handle = out.TaskHandle
		for _, m := range out.Messages {
			res.bodies = append(res.bodies, m.Body)
		}
	}
	return res
}

func (w *sharingRun) callSNS(a *actor, action string, params ...string) result {
	got := w.stack.DoSNS(snsAs(w.stack, a.name, action, params...))
	// DeleteTopic waits for denied messages to reach their dead-letter queue, which can take longer than one request.
	if action == "DeleteTopic" && w.appliesDenies && got.Status == http.StatusServiceUnavailable {
		w.note("%s repeats DeleteTopic", a.name)
		testcheck.Elapse(deniedRetryPeriod)
		w.observe() // The oracle can explain the dead letters only while their source exists.
		got = w.stack.DoSNS(snsAs(w.stack, a.name, action, params...))
	}

	res := w.resultOf(got.Status, a, action, params)
	res.arn = got.Text("SubscriptionArn")
	return res
}

// existing returns one of the resources that are in focus, or nil if there is none.
func (w *sharingRun) existing(resources map[string]*resource) *resource {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(resources)), func(name string) bool {
		return w.focus != "" && resources[name].path != w.focus
	})
	if len(names) == 0 {
		return nil
	}
	return resources[oneOf(w, names...)]
}

func (w *sharingRun) anyResource() *resource {
	return w.existing(oneOf(w, w.queues, w.queues, w.topics))
}

// spell returns a queue's name, at times with the default consumer.
func (w *sharingRun) spell(q *resource) string {
	if q.name == q.path && w.chance(30) {
		return q.name + "@ydb-sqs-consumer"
	}
	return q.name
}

// generatePolicy returns a policy for r. Its first statement has the label "first".
func (w *sharingRun) generatePolicy(r *resource) (policy []clause, text string) {
	var statements []string
	for i := range 1 + w.random.IntN(3) {
		c := clause{deny: w.chance(40), actor: oneOf(w, w.keys[1:]...), power: oneOf(w, reading, reading, writing, writing, configuring, everyPower)}
		principal := `{"AWS":"arn:aws:iam::000000000000:user/` + c.actor.name + `"}`
		if !r.isTopic && w.chance(40) {
			c = clause{deny: w.chance(15), actor: deliverer, power: writing}
			principal = teststack.SNSPrincipal
		}
		members := []string{`"Sid":"` + []string{"first", "second", "third"}[i] + `"`}
		if !r.isTopic && c.actor != deliverer && c.power == writing && w.chance(60) {
			c.source = oneOf(w, "a", "a@x", "c", "c")
			operator := "ArnEquals"
			if c.deny {
				operator = "ArnNotEquals"
			}
			members = append(members, `"Condition":{"`+operator+`":{"aws:SourceArn":"`+teststack.QueueARNPrefix+c.source+`"}}`)
		}
		action := "sqs:" + queueActions[c.power]
		if r.isTopic {
			action = topicActions[c.power]
		}
		effect := "Allow"
		if c.deny {
			effect = "Deny"
		}
		policy = append(policy, c)
		statements = append(statements, teststack.Statement(effect, principal, action, members...))
	}
	return policy, teststack.Policy(statements...)
}

// administer makes a call that changes a policy or a setting of r, and reports whether it succeeded.
// shared means that the change concerns more than r.
func (w *sharingRun) administer(a *actor, r *resource, shared bool, what string, call func() result) bool {
	may := !shared || w.mayAdminister(a, r.path)
	res := call()
	w.require(may || !res.ok, "%s changed a %s of the shared YDB topic %s through %s", a.name, what, r.path, r.name)
	w.count("changed a shared "+what, shared && res.ok && a != w.keys[0])
	w.count("change of a shared "+what+" denied", !may && res.denied && w.granted(a, configuring, r))
	return res.ok
}

// create makes a call that creates r with a random policy or setting, or with neither.
func (w *sharingRun) create(a *actor, r *resource, joins bool, call func(attributes ...string) result) (ok bool) {
	shared := joins || w.isShared(r)
	switch {
	case w.chance(40):
		policy, text := w.generatePolicy(r)
		ok = w.administer(a, r, shared, "policy", func() result { return call("Policy", text) })
		r.policy = policy
		r.labeled = true
	case w.chance(30):
		ok = w.administer(a, r, shared, "setting", func() result { return call("YdbPartitionWriteSpeedBytes", "2097152") })
	default:
		res := call()
		w.count("join denied", joins && res.denied)
		ok = res.ok
	}
	w.count("joined a topic", joins && ok && a != w.keys[0])
	return ok
}

func (w *sharingRun) createQueue(a *actor) { w.addQueue(a, oneOf(w, sharingQueues...)) }

func (w *sharingRun) addQueue(a *actor, name string) {
	if w.queues[name] != nil {
		return
	}
	q := w.queue(name)
	_, joins := w.contents[q.path]
	may := !joins || w.mayJoin(a, q)
	ok := w.create(a, q, joins, func(attributes ...string) result {
		set := object{}
		for pair := range slices.Chunk(attributes, 2) {
			set[pair[0]] = pair[1]
		}
		return w.callSQS(a, "CreateQueue", object{"QueueName": q.name, "Attributes": set})
	})
	if ok {
		w.require(may, "%s added the queue %s to a YDB topic that it may not read", a.name, q.name)
		w.queues[q.name] = q
	}
}

// lookUp names a queue that need not exist.
func (w *sharingRun) lookUp(a *actor) {
	q := w.queue(oneOf(w, sharingQueues...))
	_, joins := w.contents[q.path]
	couldAdd := w.addsConsumers && joins && w.queues[q.name] == nil
	action, parameter := "GetQueueUrl", "QueueName"
	if w.chance(30) {
		action, parameter = "DeleteMessage", "QueueUrl"
	}
	res := w.callSQS(a, action, object{parameter: q.name, "ReceiptHandle": "invalid"})
	w.count("lookup may not add a consumer", couldAdd && !res.denied && !w.mayJoin(a, q))
}

// createForeignTopic creates a YDB topic as another application would, and lets a key create a queue on it.
func (w *sharingRun) createForeignTopic(a *actor) {
	path := oneOf(w, "a", "b", "c")
	if _, exists := w.contents[path]; exists {
		return
	}
	w.note("another application creates the YDB topic %s", path)
	w.stack.CreateYDBTopic("/local/"+path, 1)
	w.contents[path] = nil
	w.addQueue(a, path)
}

// divertToConsumer lets a key choose a consumer's queue as a dead-letter queue, while no queue may be named as its path.
func (w *sharingRun) divertToConsumer(a *actor) {
	target := oneOf(w, "a@x", "a@y", "b@x")
	w.planned = append(w.planned,
		func() { w.addQueue(w.keys[0], "c") },
		func() { w.addQueue(w.keys[0], target) },
		func() { w.redrive(a, w.queue("c"), w.queue(target)) })
}

func (w *sharingRun) createTopic(a *actor) {
	name := oneOf(w, sharingTopics...)
	if w.topics[name] != nil {
		return
	}
	topic := &resource{name: name, isTopic: true, path: oneOf(w, "a", "a", "b", snsDirectory+name)}
	joins := w.isShared(topic)
	may := !joins || w.mayRead(a, w.queue(topic.path))
	ok := w.create(a, topic, joins, func(attributes ...string) result {
		if joins {
			attributes = append(attributes, "YdbTopic", topic.path)
		}
		return w.callSNS(a, "CreateTopic", teststack.CreateTopicParams(name, attributes...)...)
	})
	if ok {
		w.require(may, "%s added the SNS topic %s to a YDB topic that it may not read", a.name, name)
		w.topics[name] = topic
	}
}

func (w *sharingRun) set(a *actor, r *resource, name, value string) result {
	if r.isTopic {
		return w.callSNS(a, "SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+r.name, "AttributeName", name, "AttributeValue", value)
	}
	return w.callSQS(a, "SetQueueAttributes", object{"QueueUrl": w.spell(r), "Attributes": object{name: value}})
}

func (w *sharingRun) setPolicy(a *actor) {
	r := w.anyResource()
	if r == nil {
		return
	}
	policy, text := w.generatePolicy(r)
	if w.chance(15) {
		policy, text = nil, ""
	}
	if w.administer(a, r, w.isShared(r), "policy", func() result { return w.set(a, r, "Policy", text) }) {
		r.policy = policy
		r.labeled = policy != nil
		w.challenge(r)
	}
}

// challenge lets each key that r denies something make the related calls on a queue or SNS topic of its YDB topic.
// It also tries the redrive policies that r has a condition for.
func (w *sharingRun) challenge(r *resource) {
	for _, c := range r.policy {
		if c.source != "" {
			w.planned = append(w.planned, func() { w.addQueue(w.keys[0], c.source) })
			for _, source := range []string{oneOf(w, sharingQueues...), c.source} {
				w.planned = append(w.planned, func() { w.redrive(c.actor, w.queue(source), w.queue(r.name)) })
			}
		}
		if c.deny && c.actor != deliverer {
			w.focus = r.path
			for _, call := range [][]func(*actor){
				reading: {w.receive, w.setRedrive, w.subscribe, w.setDeadLetters, w.move}, writing: {w.send, w.publish},
				configuring: {w.setSpeed, w.remove}, everyPower: {w.createQueue, w.receive, w.send},
			}[c.power] {
				w.planned = append(w.planned, func() { call(c.actor) })
			}
		}
	}
}

func (w *sharingRun) setSpeed(a *actor) {
	if r := w.anyResource(); r != nil {
		w.administer(a, r, w.isShared(r), "setting", func() result { return w.set(a, r, "YdbPartitionWriteSpeedBytes", "2097152") })
	}
}

// permit removes the statement "first" if there is one. Otherwise it adds one for another account, which grants no key anything.
func (w *sharingRun) permit(a *actor) {
	r := w.anyResource()
	if r == nil {
		return
	}
	action, label := "AddPermission", fmt.Sprint("label", len(w.history))
	if r.labeled {
		action, label = "RemovePermission", "first"
	}
	ok := w.administer(a, r, w.isShared(r), "policy", func() result {
		if r.isTopic {
			return w.callSNS(a, action, "TopicArn", teststack.TopicARNPrefix+r.name, "Label", label, "AWSAccountId.member.1", "111111111111", "ActionName.member.1", "Publish")
		}
		return w.callSQS(a, action, object{"QueueUrl": r.name, "Label": label, "AWSAccountIds": []string{"111111111111"}, "Actions": []string{"SendMessage"}})
	})
	if ok && r.labeled {
		r.policy = r.policy[1:]
		r.labeled = false
	}
}

// remove deletes a queue or an SNS topic. That lifts its Deny from the messages that stay in the YDB topic.
func (w *sharingRun) remove(a *actor) {
	r := w.anyResource()
	if r == nil {
		return
	}
	liftsDeny := w.isShared(r) && slices.ContainsFunc(r.policy, func(c clause) bool { return c.deny })
	ok := w.administer(a, r, liftsDeny, "policy", func() result {
		if r.isTopic {
			return w.callSNS(a, "DeleteTopic", "TopicArn", teststack.TopicARNPrefix+r.name)
		}
		return w.callSQS(a, "DeleteQueue", object{"QueueUrl": r.name})
	})
	if !ok {
		return
	}
	delete(w.queues, r.name)
	delete(w.topics, r.name)
	w.subscriptions = slices.DeleteFunc(w.subscriptions, func(sub subscribed) bool { return sub.topic == r })
	w.ended = append(w.ended, r.name+" ")
}

// addRoute requires that the author of a route could have copied the messages itself.
func (w *sharingRun) addRoute(name string, r route, author *actor, mayRead, mayWrite bool) {
	w.require(mayRead, "the %s by %s copies messages that it may not read from the YDB topic %s", r.kind, author.name, r.from)
	w.require(mayWrite, "the %s by %s writes to the YDB topic %s, which it may not send to", r.kind, author.name, r.to)
	w.require(r.from != r.to, "the %s by %s ends on its own YDB topic %s", r.kind, author.name, r.to)
	for _, present := range w.on(r.to) {
		r.present = append(r.present, present.name)
	}
	w.routes[name] = r
}

func (w *sharingRun) setRedrive(a *actor) {
	if q := w.existing(w.queues); q != nil {
		w.redrive(a, q, w.queue(oneOf(w, sharingQueues...)))
	}
}

func (w *sharingRun) redrive(a *actor, q, target *resource) {
	res := w.set(a, q, "RedrivePolicy", `{"deadLetterTargetArn":"`+teststack.QueueARNPrefix+target.name+`","maxReceiveCount":1}`)
	w.count("diversion denied", res.denied && w.granted(a, configuring, q) && !w.mayDivert(a, q))
	w.count("route lacks the path", res.denied && w.granted(a, configuring, q) && w.mayDivert(a, q) && w.mayWrite(a, target) && !w.mayRedrive(a, q, target))
	w.count("route to its own topic rejected", !res.ok && !res.denied && q.path == target.path && q.name != target.name)
	if !res.ok {
		return
	}
	w.count("redrive policy allowed by its source", !w.mayWrite(a, target))
	w.addRoute(q.name+" redrive", route{kind: "redrive policy", from: q.path, to: target.path}, a, w.mayDivert(a, q), w.mayRedrive(a, q, target))
	w.fail(q)
	if w.chance(30) {
		w.planned = append(w.planned, func() { w.addQueue(w.keys[0], target.path) }, func() { w.failIfExists(q.name) })
	}
}

// fail lets the administrator send a message and leave it undeleted, so that it takes the routes from q.
func (w *sharingRun) fail(q *resource) {
	w.sendTo(w.keys[0], q)
	for range 2 {
		w.receiveFrom(w.keys[0], q)
	}
}

func (w *sharingRun) failIfExists(name string) {
	if q := w.queues[name]; q != nil {
		w.fail(q)
	}
}

// move runs a move task. Without a destination, messages may return to any queue that the key may send to.
func (w *sharingRun) move(a *actor) {
	source := w.existing(w.queues)
	if source == nil {
		return
	}
	params := object{"SourceArn": teststack.QueueARNPrefix + source.name, "MaxNumberOfMessagesPerSecond": 3}
	var targets []*resource
	if w.chance(50) {
		targets = append(targets, w.queue(oneOf(w, sharingQueues...)))
		params["DestinationArn"] = teststack.QueueARNPrefix + targets[0].name
	} else {
		for _, name := range sharingQueues {
			if q := w.queue(name); q.path != source.path && w.mayKeepWriting(a, q) {
				targets = append(targets, q)
			}
		}
	}
	res := w.callSQS(a, "StartMessageMoveTask", params)
	if !res.ok {
		return
	}
	for _, target := range targets {
		w.addRoute("task to "+target.name, route{kind: "move task", from: source.path, to: target.path}, a, w.mayRead(a, source), w.mayKeepWriting(a, target))
	}
	w.ended = append(w.ended, "task ")
	// Dead letters or deliveries can keep feeding the source of a task.
	testcheck.Elapse(time.Second)
	w.callSQS(w.keys[0], "CancelMessageMoveTask", object{"TaskHandle": res.handle})
	testcheck.Elapse(2 * time.Second)
}

func (w *sharingRun) subscribe(a *actor) {
	topic := w.existing(w.topics)
	if topic == nil {
		return
	}
	q := w.queue(oneOf(w, sharingQueues...))
	res := w.callSNS(a, "Subscribe", teststack.SubscribeParams(topic.name, q.name, "RawMessageDelivery", "true")...)
	if !res.ok {
		return
	}
	w.requireMayAddTarget(a, q)
	w.subscriptions = append(w.subscriptions, subscribed{arn: res.arn, topic: topic})
	r := route{kind: "subscription", from: topic.path, to: q.path, target: q.name}
	w.addRoute(topic.name+" to "+q.name, r, a, w.mayRead(a, topic), w.mayAskDelivery(a, q.name))
	w.publishTo(w.keys[0], topic)
	w.divert(oneOf(w, w.keys[2:]...), w.subscriptions[len(w.subscriptions)-1])
}

func (w *sharingRun) setDeadLetters(a *actor) {
	if len(w.subscriptions) > 0 {
		w.divert(a, oneOf(w, w.subscriptions...))
	}
}

// divert gives a subscription a dead-letter queue.
func (w *sharingRun) divert(a *actor, sub subscribed) {
	q := w.queue(oneOf(w, "a@x", "b", "c", "c"))
	res := w.callSNS(a, "SetSubscriptionAttributes", "SubscriptionArn", sub.arn, "AttributeName", "RedrivePolicy", "AttributeValue", teststack.SubscriptionRedrivePolicy(q.name))
	hasTopic := a.topics == nil || slices.Contains(a.topics, sub.topic.name)
	w.count("diversion of a subscription denied", res.denied && hasTopic && !w.mayDivert(a, sub.topic) && w.mayAskDelivery(a, q.name))
	if !res.ok {
		return
	}
	w.requireMayAddTarget(a, q)
	r := route{kind: "subscription's redrive policy", from: sub.topic.path, to: q.path, target: q.name}
	w.addRoute(sub.topic.name+" dead letters of "+sub.arn, r, a, w.mayDivert(a, sub.topic), w.mayAskDelivery(a, q.name))
	w.publishTo(w.keys[0], sub.topic)
}

// write makes a call that writes a new body to r. verb and done name it in the counts.
func (w *sharingRun) write(a *actor, r *resource, verb, done string, call func(body string) result) {
	body := fmt.Sprint("m", len(w.history))
	res := call(body)
	w.require(res.ok == w.mayWrite(a, r), "the %s by %s to %s has the result %+v", verb, a.name, r.name, res)
	if res.ok {
		w.written[body] = r.path
	}
	allowedHere := w.granted(a, writing, r) && !w.states(r, true, a, writing)
	w.count(done, res.ok && w.isShared(r) && a != w.keys[0])
	w.count(verb+" lacks a grant on another", allowedHere && !w.reachesAll(a, r))
	w.count(verb+" barred by another's Deny", allowedHere && w.barred(a, writing, r.path))
}

func (w *sharingRun) send(a *actor) {
	if q := w.existing(w.queues); q != nil {
		w.sendTo(a, q)
	}
}

func (w *sharingRun) sendTo(a *actor, q *resource) {
	w.write(a, q, "send", "sent through a shared queue", func(body string) result {
		if w.chance(30) {
			return w.callSQS(a, "SendMessageBatch", object{"QueueUrl": w.spell(q), "Entries": []object{{"Id": "a", "MessageBody": body}}})
		}
		return w.callSQS(a, "SendMessage", object{"QueueUrl": w.spell(q), "MessageBody": body})
	})
}

func (w *sharingRun) publish(a *actor) {
	if topic := w.existing(w.topics); topic != nil {
		w.publishTo(a, topic)
	}
}

func (w *sharingRun) publishTo(a *actor, topic *resource) {
	w.write(a, topic, "publish", "published to a shared topic", func(body string) result {
		if w.chance(30) {
			const entry = "PublishBatchRequestEntries.member.1."
			return w.callSNS(a, "PublishBatch", "TopicArn", teststack.TopicARNPrefix+topic.name, entry+"Id", "a", entry+"Message", body)
		}
		return w.callSNS(a, "Publish", "TopicArn", teststack.TopicARNPrefix+topic.name, "Message", body)
	})
}

func (w *sharingRun) receive(a *actor) {
	if q := w.existing(w.queues); q != nil {
		w.receiveFrom(a, q)
	}
}

// receiveFrom deletes nothing, so a second receive sends the messages to the dead-letter queue.
func (w *sharingRun) receiveFrom(a *actor, q *resource) {
	res := w.callSQS(a, "ReceiveMessage", object{"QueueUrl": w.spell(q), "MaxNumberOfMessages": 10, "VisibilityTimeout": 0})
	w.require(res.ok == w.mayRead(a, q), "the receive by %s from %s has the result %+v", a.name, q.name, res)
	received := len(res.bodies) > 0 && a != w.keys[0]
	allowedHere := w.granted(a, reading, q) && !w.states(q, true, a, reading)
	w.count("received through a shared queue", received && w.isShared(q))
	w.count("received by a grant for one consumer", received && strings.Contains(q.name, "@") && !w.granted(a, reading, w.queue(q.path)))
	w.count("receive barred by another's Deny", allowedHere && w.barred(a, reading, q.path))
}
