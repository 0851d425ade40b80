package simulation_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/api"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const (
	// roundShortPeriod is a MessageRetentionPeriod that only the old messages of a round outlive.
	roundShortPeriod = 2 * time.Minute
	// roundLongLag is longer than the timeout of an SNS delivery, and than the time for which a denied one is retried.
	roundLongLag = 40 * time.Second
)

// roundState is a state in which a round holds messages while it makes its call.
type roundState struct {
	name string
	// enter creates the queues and puts messages into the state. If the state keeps workers from getting them, it returns
	// the function that ends it.
	enter func(*round) (end func())
	// server, if set, changes the options of the topic server.
	server func(*topicd.Options)
	// ordinary means that the state gives no call a reason to fail.
	ordinary bool
	// risks are the calls that every seed makes in this state, because they are most likely to harm its messages.
	risks []string
}

func roundStates() []roundState {
	const subscription = "sns:SetSubscriptionAttributes "
	return []roundState{
		{name: "unread", enter: (*round).leaveUnread, ordinary: true, risks: []string{"SetQueueAttributes DeduplicationScope"}},
		{name: "delayed", enter: (*round).delay},
		{name: "in flight", enter: (*round).holdInFlight},
		{name: "split", enter: (*round).split},
		{name: "sharded", enter: (*round).shard},
		{name: "shared topic", enter: (*round).share},
		{name: "moving", enter: (*round).holdMoves},
		{name: "dead letters", enter: (*round).makeDeadLetters},
		{name: "old", enter: (*round).age, risks: []string{"messages redrive from jobs to dead"}},
		{name: "old dead letters", enter: (*round).ageDeadLetters, risks: []string{"StartMessageMoveTask to parking"}},
		{name: "existing backlog", enter: (*round).adoptBacklog, risks: []string{"SetQueueAttributes YdbTopicRetentionSeconds"}},
		{name: "throttled", enter: (*round).throttle, risks: []string{subscription + "FilterPolicy", subscription + "RawMessageDelivery"}},
		{name: "long throttled", enter: (*round).throttleLong, risks: []string{"sns:Unsubscribe", "SetQueueAttributes Policy"}},
		{name: "denied", enter: (*round).deny},
		{name: "full store", enter: (*round).fill, server: smallStore, risks: []string{"GetQueueAttributes"}},
	}
}

func seconds(d time.Duration) string { return fmt.Sprint(int(d.Seconds())) }

// produce sends and publishes two messages of each group, and waits for the deliveries.
func (r *round) produce() {
	r.sendToEachGroup()
	r.publishEachKind()
	r.sendToEachGroup()
	testcheck.Sleep(time.Second)
}

// set changes attributes of a queue. pairs has their names and values.
func (r *round) set(queue string, pairs ...string) {
	r.Call("SetQueueAttributes", teststack.SetAttributesParams(queue, attributesOf(pairs)))
}

// restore changes an attribute of jobs, unless the call has deleted that queue.
func (r *round) restore(name, value string) {
	if slices.Contains(r.queues, r.jobs) {
		r.set(r.jobs, name, value)
	}
}

// leaveUnread leaves visible messages behind some that are deleted.
func (r *round) leaveUnread() func() {
	r.create()
	r.sendToEachGroup()
	r.workOff(r.jobs)
	r.produce()
	return nil
}

func (r *round) delay() func() {
	r.create(api.AttrDelaySeconds, "30")
	r.produce()
	return nil
}

// holdInFlight has a worker hold messages. It then deletes those of one group, and returns the others.
func (r *round) holdInFlight() func() {
	r.create()
	r.produce()
	held := r.receive(r.jobs, 10)
	r.sendToEachGroup()
	if len(held) == 0 {
		r.T.Fatal("no message is in flight")
	}

	return func() {
		for _, got := range held {
			settle := r.returnMessage
			if got.group == held[0].group {
				settle = r.deleteMessage
			}
			_ = settle(got) // The call may have ended the receive. The message then comes again, unless it was to be deleted.
		}
	}
}

// split leaves messages of each group in a partition and in its children, in the queue's topic and in the SNS topic.
func (r *round) split() func() {
	r.create()
	r.produce()
	testcheck.Must(r.T, r.Control.Split("/local/"+r.jobs, 0))
	testcheck.Must(r.T, r.Control.Split(r.CatalogEntry(entry.Topic(r.topic)).Topic, 0))
	r.produce()
	return nil
}

func (r *round) shard() func() {
	attributes := []string{api.AttrShards, fmt.Sprint(roundGroups)}
	if r.fifo {
		attributes = append(attributes, api.AttrDeduplicationScope, api.ScopeMessageGroup)
	}
	r.create(attributes...)
	r.produce()
	return nil
}

// share owes old messages to a second queue on the same topic, including some that jobs has deleted.
func (r *round) share() func() {
	r.create()
	r.createQueue(r.sibling)
	r.sendToEachGroup()
	r.workOff(r.jobs)
	r.produce()
	testcheck.Sleep(roundShortPeriod)
	return nil
}

// sendPoison sends a message of each group that the workers of jobs fail, and returns them.
func (r *round) sendPoison() []*roundMessage {
	sent := r.sendToEachGroup()
	for _, m := range sent {
		m.poison = true
	}
	return sent
}

// holdMoves throttles the dead-letter queue while messages are on their way to it.
func (r *round) holdMoves() func() {
	r.create()
	end := r.Control.ThrottleWrites("/local/"+r.dead, time.Minute)
	r.sendPoison()
	r.workOff(r.jobs)
	r.produce()
	return end
}

func (r *round) makeDeadLetters() func() {
	r.create()
	letters := slices.Concat(r.sendPoison(), r.sendPoison())
	testcheck.Eventually(r.T, time.Minute, "the poison messages are dead letters", func() bool {
		r.workOff(r.jobs)
		return r.Count(r.dead, api.AttrVisible) == len(letters)
	})

	for _, m := range letters {
		m.holders = []string{r.dead}
	}
	r.produce()
	return nil
}

// age leaves messages in jobs that are older than the periods of the other queues.
func (r *round) age() func() {
	r.create()
	r.set(r.dead, api.AttrRetention, seconds(roundShortPeriod))
	r.set(r.parking, api.AttrRetention, seconds(roundShortPeriod))
	r.produce()
	testcheck.Sleep(roundShortPeriod)
	r.sendToEachGroup()
	return nil
}

// ageDeadLetters leaves dead letters that are older than the periods of the other queues.
func (r *round) ageDeadLetters() func() {
	r.makeDeadLetters()
	r.workOff(r.jobs)
	r.set(r.jobs, api.AttrRetention, seconds(roundShortPeriod))
	r.set(r.parking, api.AttrRetention, seconds(roundShortPeriod))
	testcheck.Sleep(roundShortPeriod)
	return nil
}

// adoptBacklog puts jobs on another application's topic, whose messages are older than the default period. The queue
// delivers them once the operator has chosen a period.
func (r *round) adoptBacklog() func() {
	const age, period = 5 * 24 * time.Hour, 14 * 24 * time.Hour
	topic := "/local/" + r.jobs
	r.clock.Set(-age)
	r.CreateYDBTopic(topic, 1, teststack.DefaultConsumer)
	r.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: topic, SetRetentionPeriod: durationpb.New(period)})

	for range 3 {
		m := r.newMessage("application", "")
		m.sent = r.clock.Now()
		m.own = debt{least: 1, most: 1}
		r.WriteRecords(topic, 0, "", teststack.TextRecord(m.body))
	}
	r.clock.Set(0)

	r.create()
	return func() { r.restore(api.AttrRetention, seconds(period)) }
}

// throttle keeps publications from reaching jobs. The first of them are being written, and the others wait behind those.
func (r *round) throttle() func() {
	r.create()
	r.sendToEachGroup()
	end := r.Control.ThrottleWrites("/local/"+r.jobs, time.Minute)
	for range 2 {
		r.publishEachKind()
		testcheck.Sleep(time.Second)
	}
	return end
}

func (r *round) throttleLong() func() {
	end := r.throttle()
	testcheck.Sleep(roundLongLag)
	return end
}

// deny holds publications with a policy that was set after they were acknowledged.
func (r *round) deny() func() {
	unthrottle := r.throttle()
	r.set(r.jobs, api.AttrPolicy, teststack.Policy(teststack.Statement("Deny", teststack.SNSPrincipal, "sqs:SendMessage")))
	r.subscription.unreachable = true
	unthrottle()
	testcheck.Sleep(roundLongLag)
	return func() { r.restore(api.AttrPolicy, r.grant()) }
}

// smallStore makes the topic server the embedded one, with room for roundStoreBytes of messages.
func smallStore(o *topicd.Options) {
	o.Profile = testserver.NoProfile
	o.State = teststack.StateRoot
	o.Ordinary = path.Join(teststack.StateRoot, entry.Directory)
	o.MinFreeBytes = 2 * roundStoreBytes // Compactions need room too.
	o.MemoryBytes = o.MinFreeBytes + roundStoreBytes
}

const (
	roundStoreBytes  = 2 << 20 // The server frees space only if it can remove a MiB.
	roundFillerBytes = 96 << 10
)

// fill fills the store with a backlog that poison messages lead, and fails those. Only the workers can end this state.
func (r *round) fill() func() {
	r.create()
	poison := r.sendPoison()
	r.produce()

	noise := rand.NewChaCha8([32]byte{})
	filler := make([]byte, roundFillerBytes)
	for full := false; !full; testcheck.Sleep(100 * time.Millisecond) {
		if len(r.messages) > 10*roundStoreBytes/roundFillerBytes {
			r.T.Fatal("the store does not fill")
		}
		_, _ = noise.Read(filler) // It never fails.
		m := r.newMessage(poison[len(r.messages)%len(poison)].group, base64.StdEncoding.EncodeToString(filler))
		full = !r.send(r.jobs, m)
		m.repeat = nil // The smaller messages test that at less cost.
		r.owe(m, !full)
	}

	for range len(poison)*roundMaxReceives + 1 {
		r.work(r.jobs)
	}
	for _, m := range poison {
		m.holders = append(m.holders, r.dead)
	}
	return nil
}
