package simulation_test

import (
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
	return roundCall{name: sns.ActionPrefix + action, send: func(r *round) error { return r.requestSNS(action, params...) }}
}

// subscriptionCall is like snsCall for an action on the subscription of jobs.
func subscriptionCall(action string, params ...string) roundCall {
	return roundCall{name: sns.ActionPrefix + action, send: func(r *round) error {
		return r.requestSNS(action, append([]string{"SubscriptionArn", r.subscription.arn}, params...)...)
	}}
}

// removing marks a call that removes the subscription. Its client retries, as the manual advises.
func (c roundCall) removing() roundCall {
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

	return c.withEffect(func(r *round) {
		r.subscription.kinds = nil
		for _, m := range r.messages {
			if m.published && removedWhileDenied.covers(r.subscription.unreachable) {
				m.own.least = 0
			}
		}
	})
}

func topicCalls(n roundNames) []roundCall {
	arn := teststack.TopicARNPrefix + n.topic
	tag := snsCall("TagResource", "ResourceArn", arn, "Tags.member.1.Key", "team", "Tags.member.1.Value", "shop")
	permit := snsCall("AddPermission", "TopicArn", arn, "Label", "shop", "AWSAccountId.member.1", "111122223333", "ActionName.member.1", "Publish")
	mirror := "mirror" + n.suffix

	return []roundCall{
		snsCall("CreateTopic", teststack.CreateTopicParams(mirror, sns.AttrYdbTopic, n.jobs, api.AttrTopicRetention, "1")...).variant("on the queue's topic").
			withUndo(func(r *round) { r.CallSNS("DeleteTopic", "TopicArn", teststack.TopicARNPrefix+mirror) }),
		snsCall("DeleteTopic", "TopicArn", arn).removing(),
		snsCall("GetTopicAttributes", "TopicArn", arn),
		snsCall("ListTopics"),
		snsCall("ListTagsForResource", "ResourceArn", arn),
		tag,
		snsCall("UntagResource", "ResourceArn", arn, "TagKeys.member.1", "team").after(tag),
		permit,
		snsCall("RemovePermission", "TopicArn", arn, "Label", "shop").after(permit),
		{name: "sns:Publish", send: func(r *round) error {
			r.publishEachKind()
			return nil
		}},
		{name: "sns:PublishBatch", send: func(r *round) error {
			r.publish(shape{kind: simKinds[0]}, r.publishInBatch)
			return nil
		}},
	}
}

// publishInBatch publishes a message, given the parameters of a Publish request, as the only entry of a batch.
func (r *round) publishInBatch(in []string) error {
	const prefix = "PublishBatchRequestEntries.member.1."
	params := []string{"TopicArn", teststack.TopicARNPrefix + r.topic, prefix + "Id", "only"}
	for pair := range slices.Chunk(in, 2) {
		params = append(params, prefix+pair[0], pair[1])
	}
	return r.requestSNS("PublishBatch", params...)
}

func topicAttributeCalls(n roundNames) []roundCall {
	set := func(name, value string) roundCall {
		return snsCall("SetTopicAttributes", "TopicArn", teststack.TopicARNPrefix+n.topic, "AttributeName", name, "AttributeValue", value).variant(name)
	}

	calls := []roundCall{
		set(sns.AttrMaximumMessageSize, fmt.Sprint(api.MinMessageBytes)),
		set(sns.AttrDisplayName, "Events"),
		set(sns.AttrPolicy, teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sns:Publish", `"Resource":"*"`))),
		set(sns.AttrDeliveryPolicy, `{"http":{"defaultHealthyRetryPolicy":{"numRetries":0}}}`),
		set("KmsMasterKeyId", "alias/key"),
		set("SignatureVersion", "2"),
		set("TracingConfig", "Active"),
		set(api.AttrMinActivePartitions, "4"),
		set(api.AttrMaxActivePartitions, "1"),
		set(api.AttrPartitionWriteSpeedBytes, "131072"),
		set(api.AttrTopicRetention, "1"),
		set(sns.AttrFifoTopic, fmt.Sprint(!n.fifo)).alwaysRefused(),
		set(sns.AttrYdbTopic, n.parking).alwaysRefused(),
		set(api.AttrDefaultGroup, api.GroupSingle).alwaysRefused(),
	}
	if n.fifo {
		calls = append(calls, set(sns.AttrContentBased, "true"), set(sns.AttrThroughputScope, "MessageGroup"))
	}
	return calls
}

func subscriptionCalls(n roundNames) []roundCall {
	set := func(name, value string) roundCall {
		return subscriptionCall("SetSubscriptionAttributes", "AttributeName", name, "AttributeValue", value).variant(name)
	}
	matching := func(kinds []string) func(*round) {
		return func(r *round) { r.subscription.kinds = kinds }
	}
	others := simKinds[1:]
	refilter := set(sns.AttrFilterPolicy, policyOf(others)).withEffect(matching(others))
	publishRefiltered := roundCall{send: func(r *round) error {
		refilter.effect(r)
		r.publishEachKind()
		return nil
	}}

	return []roundCall{
		snsCall("Subscribe", teststack.SubscribeParams(n.topic, n.parking, sns.AttrFilterPolicy, policyOf([]string{"none"}), api.AttrRetention, "60")...),
		subscriptionCall("Unsubscribe").removing(),
		subscriptionCall("GetSubscriptionAttributes"),
		snsCall("ListSubscriptions"),
		snsCall("ListSubscriptionsByTopic", "TopicArn", teststack.TopicARNPrefix+n.topic),

		refilter,
		set(sns.AttrFilterPolicy, "").variant("changed and removed").after(publishRefiltered).after(refilter).withEffect(matching(simKinds)),
		set(sns.AttrFilterPolicyScope, "MessageBody").withEffect(matching(nil)),
		set(sns.AttrRedrivePolicy, teststack.SubscriptionRedrivePolicy(n.undelivered)),
		set(sns.AttrRedrivePolicy, "").variant("removed"),
		set(sns.AttrDeliveryPolicy, `{"healthyRetryPolicy":{"numRetries":0}}`),
		set(api.AttrRetention, seconds(roundShortPeriod)),
		{
			name:   "sns:SetSubscriptionAttributes " + sns.AttrRaw,
			send:   func(r *round) error { return set(sns.AttrRaw, fmt.Sprint(!r.subscription.raw)).send(r) },
			effect: func(r *round) { r.subscription.raw = !r.subscription.raw },
		},
		{name: "declare a filter", effect: matching(others), send: func(r *round) error {
			subscription := declared.Subscription{Queue: n.jobs, Attributes: teststack.Attributes{sns.AttrFilterPolicy: policyOf(others)}}
			return r.TryDeclare(teststack.Declarations{Topics: []declared.Topic{{Name: n.topic, Subscriptions: []declared.Subscription{subscription}}}})
		}},
	}
}
