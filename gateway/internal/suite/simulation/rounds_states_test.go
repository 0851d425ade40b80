package simulation_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"path"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/gateway/api"
	"sqsgate/gateway/sns"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const (
	// roundShortPeriod is a MessageRetentionPeriod that only the old messages of a round outlive.
	roundShortPeriod = 2 * time.Minute
	// roundLongPeriod is the longest MessageRetentionPeriod.
	roundLongPeriod = 14 * 24 * time.Hour
	// roundLongLag is longer than the timeout of an SNS delivery, and than the time for which a denied one is retried.
	roundLongLag = 40 * time.Second
	// roundDelay is the DelaySeconds of a queue with delayed messages.
	roundDelay = 20 * time.Second
)

// roundState is a state in which a round holds messages while it makes its call.
type roundState struct {
	name string
	// enter creates the queues and puts messages into the state. If the state keeps workers from getting them, it returns
	// the function that ends it.
	enter func(*round) (end func())
	// server, if set, changes the options of the topic server.
	server func(*topicd.Options)
	// obstructs means that the state gives calls a reason to fail.
	obstructs bool
	// needs and excludes are the traits that its rounds always and never have.
	needs, excludes traits
}

// roundStates returns all states. The first one is the most ordinary.
func roundStates() []roundState {
	return []roundState{
		{name: "unread", enter: (*round).leaveUnread},
		{name: "delayed", enter: (*round).delay, obstructs: true},
		{name: "in flight", enter: (*round).holdInFlight},
		{name: "one message", enter: (*round).leaveOne},
		{name: "split", enter: (*round).split, needs: splitting},
		{name: "split in flight", enter: (*round).splitInFlight, needs: splitting},
		{name: "sharded", enter: (*round).shard, needs: perGroup, excludes: splitting | earlier},
		{name: "shared topic", enter: (*round).share, needs: shared},
		{name: "moving", enter: (*round).holdMoves, obstructs: true},
		{name: "dead letters", enter: (*round).holdDeadLetters},
		{name: "redriven", enter: (*round).redrive},
		{name: "purged", enter: (*round).purge},
		{name: "recreated", enter: (*round).recreate},
		{name: "reused IDs", enter: (*round).reuseIDs},
		{name: "old", enter: (*round).age},
		{name: "old dead letters", enter: (*round).ageDeadLetters},
		{name: "existing backlog", enter: (*round).adoptBacklog, obstructs: true, excludes: shared | splitting},
		{name: "throttled", enter: (*round).throttle, obstructs: true},
		{name: "one pending", enter: (*round).throttleOne, obstructs: true},
		{name: "long throttled", enter: (*round).throttleLong, obstructs: true},
		{name: "denied", enter: (*round).deny},
		{name: "denied backlog", enter: (*round).denyBacklog, obstructs: true},
		{name: "full store", enter: (*round).fill, obstructs: true, server: smallStore, excludes: splitting},
	}
}

func seconds(d time.Duration) string { return fmt.Sprint(int(d.Seconds())) }

// create creates what [roundNames] shows, and leaves some deleted messages. more has names and values of further attributes
// of jobs.
func (r *round) create(more ...string) {
	r.createOthers()
	r.jobsAttributes = append(r.jobsAttributes, more...)
	r.createOnJobs(r.jobs, r.jobsAttributes...)
	r.must(subscribeJobsCall())
	if r.has(shared) {
		r.must(r.createQueueCall(r.rejected))
		r.createOnJobs(r.sibling, r.siblingAttributes()...)
		r.must(r.createQueueCall(r.audit), createTopicCall(r.feed, sns.AttrYdbTopic, r.jobs), r.subscribeAuditCall())
		r.addReader()
	}
	if r.has(tuned) {
		r.tuneJobs()
	}

	r.sendToEachGroup()
	r.write(r.newBatch("", 2)...)
	r.publishEachKind()
	r.repeatRequests()
	testcheck.Sleep(time.Second)
	r.created = time.Now().Add(-roundDelivery)
	r.workOff(r.jobs)
	if r.has(shared) {
		r.work(r.sibling)
	}
}

// createOthers creates what is not on the YDB topic of jobs, and chooses the attributes of that queue.
func (r *round) createOthers() {
	r.must(
		r.createQueueCall(r.undelivered), r.createQueueCall(r.parking), r.createQueueCall(r.archive),
		r.createQueueCall(r.dead, api.AttrRedrivePolicy, teststack.RedrivePolicy(r.parking, roundMaxReceives)),
		createTopicCall(r.topic), subscribeCall(r.topic, r.archive),
		subscribeCall(r.topic, r.undelivered, sns.AttrFilterPolicy, policyOf([]string{"never"})),
	)

	r.jobsAttributes = []string{api.AttrRedrivePolicy, teststack.RedrivePolicy(r.dead, roundMaxReceives)}
	if r.fifo && r.has(perGroup) {
		r.jobsAttributes = append(r.jobsAttributes, api.AttrDeduplicationScope, api.ScopeMessageGroup)
	}
}

// restore changes an attribute of jobs, unless the call has deleted that queue.
func (r *round) restore(name, value string) {
	if r.queues[r.jobs] != nil {
		r.must(setQueueCall(r.jobs, name, value))
	}
}

// leaveUnread leaves visible messages behind some that are deleted.
func (r *round) leaveUnread() func() {
	r.create()
	r.produce()
	return nil
}

func (r *round) delay() func() {
	r.create(api.AttrDelaySeconds, seconds(roundDelay))
	r.produce()
	for _, d := range r.debtsIn(r.queues[r.jobs]) {
		if r.fifo || d.to != r.sibling { // A standard queue applies the delay of the queue that got the send.
			d.due = d.sent.Add(roundDelay - time.Second)
		}
	}
	return nil
}

// holdInFlight has a worker hold messages.
func (r *round) holdInFlight() func() {
	r.create()
	r.produce()
	held, err := r.receive(r.jobs, roundBatch, time.Hour)
	if len(held) == 0 {
		r.T.Fatalf("no message is in flight: %v", err)
	}
	r.sendToEachGroup()
	return func() { r.letGo(held) }
}

// letGo lets other workers try to overtake the held messages. It then deletes those of one group, and returns the others.
func (r *round) letGo(held []receipt) {
	r.workOff(r.jobs)
	for _, got := range held {
		settle := r.returnMessages
		if got.group == held[0].group {
			settle = r.deleteMessages
		}
		_ = settle([]receipt{got}) // The call may have ended the receive. The message then comes again, unless it was to be deleted.
	}
}

// leaveOne leaves exactly one message in jobs, and one in dead.
func (r *round) leaveOne() func() {
	r.create()
	r.send(r.jobs, r.newPoison(roundGroup(0)))
	r.failAll()
	r.send(r.jobs, r.newMessage(roundGroup(0), simKinds[0]))
	r.isEmpty(r.jobs) // It checks that the counts show the message.
	r.isEmpty(r.dead)
	return nil
}

func (r *round) shard() func() {
	r.create(api.AttrShards, fmt.Sprint(roundGroups))
	r.produce()
	return nil
}

// share owes old messages to the other users of the topic, including some that jobs has deleted.
func (r *round) share() func() {
	r.create()
	r.produce()
	r.work(r.jobs)
	testcheck.Sleep(roundShortPeriod + 2*roundSlack)
	return nil
}

// sendPoison sends a message of each group that the workers fail.
func (r *round) sendPoison() {
	for i := range roundGroups {
		r.send(r.jobs, r.newPoison(roundGroup(i)))
	}
}

// holdMoves throttles the dead-letter queue while messages are on their way to it.
func (r *round) holdMoves() func() {
	r.create()
	dead := r.queues[r.dead]
	unthrottle := r.Control.ThrottleWrites("/local/"+r.dead, time.Minute)
	dead.throttled = true
	r.sendPoison()
	r.workOff(r.jobs)
	r.produce()

	return func() {
		unthrottle()
		dead.throttled = false
	}
}

// makeDeadLetters leaves two dead letters of each group, and nothing in jobs.
func (r *round) makeDeadLetters() []*debt {
	r.create()
	r.sendPoison()
	r.sendPoison()
	return r.failAll()
}

// failAll makes dead letters of the messages in jobs, which are all poison.
func (r *round) failAll() (letters []*debt) {
	letters = r.debtsIn(r.queues[r.jobs])
	if !r.drain(r.jobs) {
		r.T.Fatal("the poison messages stay in jobs")
	}

	for _, d := range letters {
		d.settleIn(r.queues[r.dead])
	}
	return letters
}

func (r *round) holdDeadLetters() func() {
	r.makeDeadLetters()
	r.produce()
	return nil
}

// redrive returns dead letters to jobs, and has a worker delete them.
func (r *round) redrive() func() {
	letters := r.makeDeadLetters()
	r.must(moveTaskCall(r.dead, ""))
	if !r.await(func() bool { return r.isEmpty(r.dead) }) || !r.drain(r.jobs) {
		r.T.Fatal("the dead letters do not return")
	}

	log := r.logs[r.jobs]
	for _, d := range letters {
		log.records = append(log.records, d.record) // A later queue gets the copy as well as the original.
	}
	r.produce()
	return nil
}

func (r *round) purge() func() {
	r.leaveUnread()
	r.must(purgeCall(r.jobs))
	r.produce()
	return nil
}

// recreate leaves messages in the successor of a queue that was deleted with a backlog.
func (r *round) recreate() func() {
	r.leaveUnread()
	r.must(recreateJobsCall(r.roundNames))
	r.sendToEachGroup()
	r.workOff(r.jobs)
	r.produce()
	return nil
}

// reuseIDs leaves deleted messages whose requests were repeated, and later ones with the same deduplication IDs.
func (r *round) reuseIDs() func() {
	r.create()
	testcheck.Sleep(roundReuseAfter)
	r.repeatRequests()
	testcheck.Sleep(time.Second)
	r.workOff(r.jobs)
	r.produce()
	return nil
}

// age leaves messages in jobs that are older than the periods of the other queues.
func (r *round) age() func() {
	r.create()
	r.must(shortenCall(r.dead), shortenCall(r.parking))
	r.produce()
	testcheck.Sleep(roundShortPeriod + 2*roundSlack)
	r.sendToEachGroup()
	return nil
}

// ageDeadLetters leaves dead letters that are older than the periods of the other queues.
func (r *round) ageDeadLetters() func() {
	r.makeDeadLetters()
	r.must(shortenCall(r.jobs), shortenCall(r.parking))
	testcheck.Sleep(roundShortPeriod + 2*roundSlack)
	return nil
}

// adoptBacklog puts jobs on another application's topic, whose messages are older than the default period. The queue
// delivers them once the operator has chosen a period.
func (r *round) adoptBacklog() func() {
	const age = 5 * 24 * time.Hour
	topic := "/local/" + r.jobs
	r.clock.Set(-age)
	r.CreateYDBTopic(topic, 1, teststack.DefaultConsumer)
	r.AlterYDBTopic(&Ydb_Topic.AlterTopicRequest{Path: topic, SetRetentionPeriod: durationpb.New(roundLongPeriod)})
	log := r.logFor(r.jobs)
	log.foreign = true

	for range 3 {
		m := r.newMessage("application", simKinds[0])
		m.sent = r.clock.Now()
		m.acknowledged = true
		m.attributes = map[string]roundAttribute{"kind": {"String", m.kind}}
		r.WriteRecords(topic, 0, "", teststack.TextRecord(m.body, "__key", m.group, "kind", m.kind))
		r.store(log, record{roundMessage: m})
	}
	r.clock.Set(0)

	r.createOthers()
	r.addQueue(r.jobs)
	r.must(setQueueCall(r.jobs, append([]string{api.AttrPolicy, r.grant()}, r.jobsAttributes...)...), subscribeJobsCall())
	r.jobsAttributes = append(r.jobsAttributes, api.AttrRetention, seconds(roundLongPeriod))
	r.blocked = true

	return func() {
		r.restore(api.AttrRetention, seconds(roundLongPeriod))
		r.blocked = false
	}
}

// throttle keeps publications from reaching jobs. The first of them are being written, and the others wait behind those.
func (r *round) throttle() func() {
	r.create()
	r.sendToEachGroup()
	end := r.blockJobs()
	r.produce()
	r.produce()
	return end
}

// throttleOne keeps exactly one publication of each generation of partitions from reaching jobs.
func (r *round) throttleOne() func() {
	r.create()
	end := r.blockJobs()
	for more := true; more; more = r.splitTopics() {
		r.publish(r.newMessage("published."+roundGroup(0), simKinds[0]))
		testcheck.Sleep(time.Second)
	}
	return end
}

// blockJobs throttles the writes to the YDB topic of jobs, until the result is called.
func (r *round) blockJobs() func() {
	unthrottle := r.Control.ThrottleWrites("/local/"+r.jobs, time.Minute)
	r.blocked = true

	return func() {
		unthrottle()
		r.blocked = false
	}
}

func (r *round) throttleLong() func() {
	end := r.throttle()
	testcheck.Sleep(roundLongLag)
	return end
}

// deny shuts out a subscription that is up to date, while the publishers continue.
func (r *round) deny() func() {
	r.leaveUnread()
	r.publishUnderDenial()
	return r.liftDenial
}

// denyBacklog holds publications with a policy that was set after they were acknowledged.
func (r *round) denyBacklog() func() {
	unthrottle := r.throttle()
	r.must(denyCall(r.jobs))
	unthrottle()
	r.blocked = true
	r.publishUnderDenial()

	return func() {
		r.liftDenial()
		r.blocked = false
	}
}

// publishUnderDenial publishes at once after a Deny, and well within it.
func (r *round) publishUnderDenial() {
	r.must(denyCall(r.jobs))
	r.publishEachKind()
	testcheck.Sleep(2 * roundSlack)
	r.publishEachKind()
	testcheck.Sleep(roundLongLag)
}

// liftDenial allows the deliveries to jobs again, once all publications have been denied for good. Only a backlog from before
// the denial may wait for that.
func (r *round) liftDenial() {
	if q := r.queues[r.jobs]; q == nil || !q.denies {
		return
	}

	testcheck.Sleep(roundLongLag - 2*roundRetentionEvery)
	if s := r.subscriptionOf(r.jobs); !s.hadBacklog || r.queues[s.deadLetters] != nil {
		r.wantSoon(r.laggingSubscriptions)
	}
	r.restore(api.AttrPolicy, r.grant())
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
	r.logs[r.jobs].trimmed = true
	r.sendPoison()
	r.produce()

	noise := rand.NewChaCha8([32]byte{})
	filler := make([]byte, roundFillerBytes)
	for i := 0; !r.blocked; i++ {
		if i > 10*roundStoreBytes/roundFillerBytes {
			r.T.Fatal("the store does not fill")
		}
		_, _ = noise.Read(filler) // It never fails.
		m := r.newMessage(roundGroup(i), simKinds[2])
		m.body += base64.StdEncoding.EncodeToString(filler)
		r.blocked = !r.send(r.jobs, m)
		m.repeatable = false // The smaller messages test that at less cost.
		testcheck.Sleep(100 * time.Millisecond)
	}

	for range roundGroups*roundMaxReceives + 1 {
		r.work(r.jobs)
	}
	return nil
}
