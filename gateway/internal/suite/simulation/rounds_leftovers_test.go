package simulation_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
)

// roundEntryBytes bounds what a subscription's catalog entry has besides its attributes. Two replaced filters fit.
const roundEntryBytes = 320

// checkLeftovers checks that nothing is kept once the workers have finished, and nothing once everything is deleted.
func (r *round) checkLeftovers() {
	if r.T.Failed() { // A message that was lost or wrongly delivered would only be reported again.
		return
	}

	r.checkCommits()
	r.wantSoon(r.pastDenials)
	r.checkSubscriptionEntries()

	r.tearDown()
	r.wantSoon(r.unusedTopics)
	if left := r.Catalog.SNS().List("", "", 1); len(left) > 0 {
		r.T.Errorf("the catalog still has %s", left[0].Name)
	}
}

// checkCommits checks that no consumer makes a topic keep messages once the workers have finished.
func (r *round) checkCommits() {
	if !r.T.Failed() {
		r.wantSoon(r.uncommitted)
		r.wantSoon(r.unusedConsumers)
	}
}

// wantSoon waits until a check finds no problem.
func (r *round) wantSoon(check func() (problems []string)) {
	var problems []string
	if !r.await(func() bool {
		problems = check()
		return len(problems) == 0
	}) {
		r.T.Errorf("nothing is owed, but %s", strings.Join(problems, ", and "))
	}
}

// wantSendAccepted checks that the workers have left the server able to store a new message.
func (r *round) wantSendAccepted() {
	if !r.await(func() bool { return r.send(r.parking, r.newMessage("last", simKinds[0])) }) {
		r.T.Error("sends still fail after the workers have finished")
	}
}

func (r *round) lags(s *roundSubscription) bool {
	lag := r.SubscriptionStatus(s.topic, s.queue).Lag
	return lag == nil || lag.Messages > 0
}

func (r *round) laggingSubscriptions() (names []string) {
	for _, s := range r.subscriptions {
		if r.lags(s) {
			names = append(names, "the subscription of "+s.queue+" lags")
		}
	}
	return names
}

// uncommitted lists the consumers that make their topics keep messages.
func (r *round) uncommitted() (problems []string) {
	entries := slices.DeleteFunc(slices.Sorted(maps.Keys(r.queues)), func(name string) bool { return name == r.reader })
	for _, s := range r.subscriptions {
		entries = append(entries, entry.Topic(s.topic))
	}

	slices.Sort(entries)
	for _, name := range slices.Compact(entries) {
		q := r.CatalogEntry(name)
		lag, err := r.Catalog.Lag(r.T.Context(), &q, q.Consumer)
		testcheck.Must(r.T, err)
		if lag.Uncommitted > 0 {
			problems = append(problems, fmt.Sprintf("%s has not committed %d messages", entry.Describe(name), lag.Uncommitted))
		}
	}
	return problems
}

// unusedConsumers checks that the YDB topic of jobs has one consumer for each user, and has gone with the last one.
func (r *round) unusedConsumers() []string {
	log := r.logs[r.jobs]
	topic := r.DescribeYDBTopic("/local/" + r.jobs)
	if got := len(topic.GetConsumers()); got != r.users(log) || (topic != nil) != r.exists(log) {
		return []string{fmt.Sprintf("the topic of %s has %d consumers for %d users (it exists: %v)", r.jobs, got, r.users(log), topic != nil)}
	}
	return nil
}

// pastDenials lists the denials that have ended, and that a subscription still stores. Only a backlog needs them.
func (r *round) pastDenials() (problems []string) {
	for _, s := range r.subscriptions {
		stored := r.CatalogEntry(entry.Subscription(s.topic, s.queue)).Attributes["YdbDenials"]
		if strings.Contains(stored, `"until"`) {
			problems = append(problems, fmt.Sprintf("the subscription of %s stores %s", s.queue, stored))
		}
	}
	return problems
}

// checkSubscriptionEntries checks that a change of a subscription without a backlog stores no settings from long ago.
func (r *round) checkSubscriptionEntries() {
	testcheck.Sleep(roundRecovery) // The subscriptions save their positions.
	for _, s := range r.subscriptions {
		r.must(setSubscriptionCall(s.queue, sns.AttrRaw, fmt.Sprint(!s.raw)))

		visible := r.SubscriptionStatus(s.topic, s.queue).Attributes
		attributes := maps.Clone(r.CatalogEntry(entry.Subscription(s.topic, s.queue)).Attributes)
		maps.DeleteFunc(attributes, func(name, _ string) bool { return visible[name] != "" })
		if size := len(fmt.Sprint(attributes)); size > roundEntryBytes {
			r.T.Errorf("the subscription of %s stores %d bytes, want at most %d: %.1000v", s.queue, size, roundEntryBytes, attributes)
		}
	}
}

// tearDown deletes all queues and SNS topics. The reader leaves first, because nothing drops a topic when it leaves last.
func (r *round) tearDown() {
	if r.queues[r.reader] != nil {
		r.must(r.createQueueCall(r.jobs + "@last" + r.suffix))
		r.removeReader()
	}

	var deletions []roundCall
	for _, topic := range slices.Sorted(maps.Keys(r.topics)) {
		deletions = append(deletions, deleteTopicCall(topic))
	}
	for _, q := range r.sortedQueues() {
		deletions = append(deletions, deleteQueueCall(q.name))
	}
	if r.has(serialTeardown) {
		r.must(deletions...)
		return
	}

	r.Control.Delay("AlterTopic", len(deletions), roundLatency) // The users of a topic each find the others still there.
	r.must(atOnce("delete everything", deletions...))
}

// unusedTopics checks that only the gateways' first topics and those that may belong to another application exist.
func (r *round) unusedTopics() []string {
	want := slices.Clone(r.initialTopics)
	if r.logs[r.jobs].stays() {
		want = append(want, "/local/"+r.jobs)
	}
	slices.Sort(want)

	if got := r.storedTopics(); !slices.Equal(got, want) {
		return []string{fmt.Sprintf("the YDB topics are %q, want %q", got, want)}
	}
	return nil
}

func (r *round) storedTopics() []string {
	topics := slices.DeleteFunc(r.PathsBelow("/local"), func(path string) bool { return r.DescribeYDBTopic(path) == nil })
	slices.Sort(topics)
	return topics
}
