package simulation_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func snsCall(action string, params ...string) roundCall {
	return roundCall{name: sns.ActionPrefix + action, send: func(r *round) error {
		_, err := r.requestSNS(action, params...)
		return err
	}}
}

// subscriptionCall is like snsCall for an action on the subscription of a queue.
func subscriptionCall(queue, action string, params ...string) roundCall {
	return roundCall{name: sns.ActionPrefix + action, send: func(r *round) error {
		return snsCall(action, append([]string{"SubscriptionArn", r.subscriptionOf(queue).arn}, params...)...).send(r)
	}}
}

// retried returns a call whose client retries, as the manual advises for the removal of a subscription.
func (c roundCall) retried() roundCall {
	send := c.send
	c.send = func(r *round) (err error) {
		for range 3 {
			if err = send(r); err == nil {
				return nil
			}
			testcheck.Sleep(time.Second)
		}
		return err
	}
	return c
}

// createTopicCall returns a call that creates an SNS topic. If it has attributes, the first one must be YdbTopic.
func createTopicCall(name string, attributes ...string) roundCall {
	return snsCall("CreateTopic", teststack.CreateTopicParams(name, attributes...)...).withEffect(func(r *round) {
		log := r.logFor(name)
		if len(attributes) > 0 {
			log = r.logFor(attributes[1])
		}
		log.trimmed = log.trimmed || slices.Contains(attributes, api.AttrTopicRetention)
		r.topics[name] = log
	})
}

func deleteTopicCall(name string) roundCall {
	return snsCall("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+name).retried().withEffect(func(r *round) {
		r.removeSubscriptions(func(s *roundSubscription) bool { return s.topic == name })
		r.noteIDsCleared(name)
		delete(r.topics, name)
	})
}

func subscribeCall(topic, queue string, attributes ...string) roundCall {
	return roundCall{name: "sns:Subscribe", send: func(r *round) error {
		got, err := r.requestSNS("Subscribe", teststack.SubscribeParams(topic, queue, attributes...)...)
		if err == nil && r.subscriptionOf(queue).arn == "" {
			s := &roundSubscription{arn: got.Text("SubscriptionArn"), topic: topic, queue: queue}
			r.subscriptions = append(r.subscriptions, s)
			r.noteSubscriptionAttributes(s, attributes...)
		}
		return err
	}}
}

func subscribeJobsCall() roundCall {
	return deferred("sns:Subscribe jobs", func(r *round) roundCall {
		attributes := []string{sns.AttrFilterPolicy, policyOf(simKinds[:1]), sns.AttrRaw, fmt.Sprint(r.has(rawDelivery))}
		if r.has(keepsDenied) {
			attributes = append(attributes, sns.AttrRedrivePolicy, teststack.SubscriptionRedrivePolicy(r.undelivered))
		}
		return subscribeCall(r.topic, r.jobs, attributes...)
	})
}

func (n roundNames) subscribeAuditCall() roundCall {
	return subscribeCall(n.feed, n.audit, sns.AttrFilterPolicy, policyOf(simKinds[:2]), sns.AttrRaw, "true")
}

func unsubscribeCall(queue string) roundCall {
	return subscriptionCall(queue, "Unsubscribe").retried().withEffect(func(r *round) {
		r.removeSubscriptions(func(s *roundSubscription) bool { return s.queue == queue })
	})
}

func setSubscriptionCall(queue, name, value string) roundCall {
	return subscriptionCall(queue, "SetSubscriptionAttributes", "AttributeName", name, "AttributeValue", value).variant(name).
		withEffect(func(r *round) { r.noteSubscriptionAttributes(r.subscriptionOf(queue), name, value) })
}

// noteSubscriptionAttributes records the attributes that decide what a subscription delivers. pairs has names and values.
func (r *round) noteSubscriptionAttributes(s *roundSubscription, pairs ...string) {
	for pair := range slices.Chunk(pairs, 2) {
		switch name, value := pair[0], pair[1]; name {
		case sns.AttrFilterPolicy:
			var policy struct{ Kind []string }
			s.filtered = value != ""
			if s.filtered {
				testcheck.Must(r.T, json.Unmarshal([]byte(value), &policy))
			}
			s.kinds = policy.Kind
		case sns.AttrFilterPolicyScope: // No body matches.
			s.kinds = nil
		case sns.AttrRaw:
			s.raw = value == "true"
		case sns.AttrRedrivePolicy:
			s.deadLetters, _ = r.parseRedrivePolicy(value)
			if q := r.queues[s.queue]; q != nil && q.denies {
				r.divert(s)
			}
		}
	}
}

// publishMeanwhile publishes between two calls.
func publishMeanwhile() roundCall {
	return act("publish", func(r *round) {
		r.publishEachKind()
		testcheck.Sleep(roundDelivery)
	})
}

// afterPublication returns a call that begins while the subscriptions are still delivering one new message.
func (c roundCall) afterPublication() roundCall {
	publish := act("publish", func(r *round) { r.publish(r.newMessage("published."+roundGroup(0), simKinds[0])) })
	return inTurn(c.name+" after a publication", publish, c).needing(distant)
}

func topicCalls(n roundNames) []roundCall {
	arn := teststack.TopicARNPrefix + n.topic
	tag := snsCall("TagResource", "ResourceArn", arn, "Tags.member.1.Key", "team", "Tags.member.1.Value", "shop")
	permit := func(label string) roundCall {
		return snsCall("AddPermission", "TopicArn", arn, "Label", label, "AWSAccountId.member.1", "111122223333", "ActionName.member.1", "Publish")
	}

	calls := []roundCall{
		createTopicCall("mirror"+n.suffix, sns.AttrYdbTopic, n.jobs, api.AttrTopicRetention, "1").variant("on the queue's topic"),
		deleteTopicCall(n.topic),
		deleteTopicCall(n.topic).afterPublication(),
		inTurn("sns:DeleteTopic and back", deleteTopicCall(n.topic), createTopicCall(n.topic), subscribeJobsCall()),
		inTurn("sns:DeleteTopic feed and back", deleteTopicCall(n.feed), createTopicCall(n.feed, sns.AttrYdbTopic, n.jobs), n.subscribeAuditCall()).needing(shared),
	}
	return append(calls, mild(
		snsCall("GetTopicAttributes", "TopicArn", arn),
		snsCall("ListTopics"),
		snsCall("ListTagsForResource", "ResourceArn", arn),
		tag,
		inTurn("sns:UntagResource", tag, snsCall("UntagResource", "ResourceArn", arn, "TagKeys.member.1", "team")),
		permit("billing"),
		inTurn("sns:RemovePermission", permit("shop"), snsCall("RemovePermission", "TopicArn", arn, "Label", "shop")),
		act("sns:Publish", (*round).publishEachKind),
		act("sns:PublishBatch", func(r *round) { r.publish(r.newBatch("published.", roundBatch)...) }),
		subscriptionCall(n.jobs, "GetSubscriptionAttributes"),
		snsCall("ListSubscriptions"),
		snsCall("ListSubscriptionsByTopic", "TopicArn", arn),
		setSubscriptionCall(n.jobs, sns.AttrDeliveryPolicy, `{"healthyRetryPolicy":{"numRetries":0}}`),
		setSubscriptionCall(n.jobs, api.AttrRetention, seconds(time.Hour)),
	)...)
}

func topicAttributeCalls(n roundNames) []roundCall {
	set := func(name, value string) roundCall {
		return snsCall("SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+n.topic, "AttributeName", name, "AttributeValue", value).variant(name)
	}

	calls := []roundCall{
		set(sns.AttrDisplayName, "Events"),
		set(sns.AttrDeliveryPolicy, `{"http":{"defaultHealthyRetryPolicy":{"numRetries":0}}}`),
		set("KmsMasterKeyId", "alias/key"),
		set("SignatureVersion", "2"),
		set("TracingConfig", "Active"),
		set(api.AttrMinActivePartitions, "4"),
		set(api.AttrMaxActivePartitions, "4"),
		set(api.AttrPartitionWriteSpeedBytes, "131072"),
		set(api.AttrTopicRetention, "1"),
		set(sns.AttrFifoTopic, fmt.Sprint(!n.fifo)).alwaysRefused(),
		set(sns.AttrYdbTopic, n.parking).alwaysRefused(),
		set(api.AttrDefaultGroup, api.GroupSingle).alwaysRefused(),
	}
	if n.fifo {
		byContent := set(sns.AttrContentBased, "true")
		publishByContent := act("publish without IDs", func(r *round) { r.publish(withoutIDs(r.newBatch("published.", 3))...) })
		calls = append(calls, inTurn(byContent.name, byContent, publishByContent), set(sns.AttrThroughputScope, "MessageGroup"))
	}
	return append(mild(calls...),
		set(sns.AttrMaximumMessageSize, fmt.Sprint(api.MinMessageBytes)),
		set(sns.AttrPolicy, teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sns:Publish", `"Resource":"*"`))),
	)
}

func subscriptionCalls(n roundNames) []roundCall {
	set := func(name, value string) roundCall { return setSubscriptionCall(n.jobs, name, value) }
	// otherFilter returns a filter that matches what the subscription's present one excludes, and the reverse.
	otherFilter := func(s *roundSubscription) string {
		if slices.Contains(s.kinds, simKinds[0]) {
			return policyOf(simKinds[1:])
		}
		return policyOf(simKinds[:1])
	}
	refilter := func(queue string) roundCall {
		return deferred(setSubscription+sns.AttrFilterPolicy, func(r *round) roundCall {
			return setSubscriptionCall(queue, sns.AttrFilterPolicy, otherFilter(r.subscriptionOf(queue)))
		})
	}
	declareFilter := roundCall{name: "declare a filter", send: func(r *round) error {
		filter := otherFilter(r.subscriptionOf(n.jobs))
		subscription := declared.Subscription{Queue: n.jobs, Attributes: teststack.Attributes{sns.AttrFilterPolicy: filter}}
		err := r.TryDeclare(teststack.Declarations{Topics: []declared.Topic{{Name: n.topic, Subscriptions: []declared.Subscription{subscription}}}})
		if err != nil {
			return err
		}
		// A declaration only logs a change that the API would refuse, such as one more than a backlog can remember.
		if r.SubscriptionStatus(n.topic, n.jobs).Attributes[sns.AttrFilterPolicy] != filter {
			return errors.New("the declared filter was skipped")
		}
		r.noteSubscriptionAttributes(r.subscriptionOf(n.jobs), sns.AttrFilterPolicy, filter)
		return nil
	}}

	return []roundCall{
		subscribeCall(n.topic, n.parking, sns.AttrFilterPolicy, policyOf(simKinds[1:]), api.AttrRetention, "60"),
		unsubscribeCall(n.jobs),
		unsubscribeCall(n.jobs).afterPublication(),
		unsubscribeCall(n.archive).variant("archive"),
		inTurn("sns:Unsubscribe and back", unsubscribeCall(n.jobs), publishMeanwhile(), subscribeJobsCall()),

		refilter(n.jobs),
		refilter(n.jobs).afterPublication(),
		refilter(n.archive).variant("of archive"),
		inTurn(setSubscription+"FilterPolicy changed and removed", refilter(n.jobs), publishMeanwhile(), set(sns.AttrFilterPolicy, "")),
		atOnce(setSubscription+"FilterPolicy and RawMessageDelivery at once", set(sns.AttrFilterPolicy, policyOf(simKinds[1:])), set(sns.AttrRaw, "false")).needing(rawDelivery),
		declareFilter,
		set(sns.AttrFilterPolicyScope, "MessageBody"),
		set(sns.AttrRedrivePolicy, teststack.SubscriptionRedrivePolicy(n.undelivered)),
		set(sns.AttrRedrivePolicy, "").variant("removed"),
		deferred(setSubscription+sns.AttrRaw, func(r *round) roundCall { return set(sns.AttrRaw, fmt.Sprint(!r.subscriptionOf(n.jobs).raw)) }),
	}
}
