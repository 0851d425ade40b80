package simulation_test

import (
	"context"
	"fmt"
	"strings"
	"time"

	"sqsgate/internal/testing/teststack"
)

// simEnforcesQuotas reports whether the topic server of a seed delays writes above a partition's speed. That is
// so for every other seed with faults, and for every other seed without.
func simEnforcesQuotas(seed uint64) bool { return seed%4 >= 2 }

// exceedQuota publishes a burst that takes one subscribed queue several seconds of its write quota. That queue
// must be written at no less than half of its speed, and the other queue must not wait.
func (w *simulation) exceedQuota() bool {
	const speed, publications, bytes = 64 << 10, 20, 32 << 10
	const needed = publications * bytes / speed * time.Second
	m, _ := w.pair()
	slow := w.createQueue("narrow", 1, "YdbPartitionWriteSpeedBytes", fmt.Sprint(speed))
	healthy := w.createQueue("wide", simShards(w.seed, 0))
	topic := m.CreateSNSTopic("burst", nil)
	m.SubscribeRaw(topic, slow.name)
	m.SubscribeRaw(topic, healthy.name)
	began := time.Now()
	for n := range publications {
		var a ask
		body := fmt.Sprint(n, strings.Repeat("x", bytes))
		w.exchangeAt(context.Background(), m, &a, "Publish", m.SNSRequest("Publish", "TopicArn", teststack.TopicARNPrefix+topic.Name, "Message", body))
		w.mustDo(a.verdict, nil)
	}
	teststack.Sleep(context.Background(), simPromptly)
	w.wantCounts(healthy, publications, 0, 0)
	lagged := w.readCounts(m, slow).total() < publications
	teststack.Sleep(context.Background(), time.Until(began.Add(2*needed)))
	w.wantCounts(slow, publications, 0, 0)
	w.mustDo(w.snsAt(m, "DeleteTopic", "TopicArn", teststack.TopicARNPrefix+topic.Name))
	w.deleteQueues(slow, healthy)
	return lagged
}
