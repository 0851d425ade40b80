package simulation_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
)

const (
	// simWindow is how long a deduplication ID lasts.
	simWindow = 5 * time.Minute
	// simDedupTime is how long the clients of a dedupRun work. IDs expire during its last two minutes.
	simDedupTime = simWindow + 2*time.Minute
	// simRecent is how many of the latest sends count as recent.
	simRecent = 6
)

// dedupRun is the part of a seed that reuses deduplication IDs. It has its own gateways, because it must outlast an
// ID, and because the other checks cannot bear a dropped journal. dedup_check_test.go has its checks.
type dedupRun struct {
	*simulation
	fifos []*dedupQueue
}

// dedupQueue is a FIFO queue with all that its clients did.
type dedupQueue struct {
	simulated
	w           *simulation
	perGroup    bool // the scope is messageGroup
	purged      bool // otherwise its IDs live long enough to expire
	journal     string
	salt        uint64
	incarnation uint64
	groups      []string
	// pausedUntil is when its consumer continues, in Unix nanoseconds.
	pausedUntil atomic.Int64

	mu         sync.Mutex
	active     []int64 // partitions
	partitions int64
	writes     []*dedupWrite
	sends      []*dedupWrite // the writes that are sends
	purges     []*ask
	drops      []*ask          // of the journal
	received   map[string]*ask // the first receive, by message ID
	names      int
	// checked is nil until the check begins.
	checked *dedupCheck
}

// dedupName is what a write says about its identity.
type dedupName struct{ id, group string }

// dedupWrite is one SendMessage request, or one write through the Topic API. No other has its body.
type dedupWrite struct {
	ask
	dedupName
	body       string
	foreign    bool        // it uses the Topic API
	otherQueue codec.Stamp // set if it imitates a send to another queue of the topic
	messageID  string      // of the response to a send
}

func newDedupRun(t *testing.T, seed uint64, hits *testfault.Hits, keep testfault.Keep) *dedupRun {
	w := newEmptySimulation(t, seed, hits)
	w.NoCooldown = true
	for range 2 + w.faults.IntN(2) {
		w.join()
	}
	w.AwaitMembers()
	r := &dedupRun{simulation: w}
	keep(r.completeHistory)
	scopes := []string{"queue", "messageGroup"}
	r.addQueue("expiring.fifo", 1, scopes[seed/2%2], false)
	r.addQueue("expiring-shards.fifo", simShards(seed, 0), "messageGroup", false)
	r.addQueue("cleared.fifo", 1, scopes[(seed/2+1)%2], true)
	r.addQueue("cleared-shards.fifo", simShards(seed, 1), "messageGroup", true)
	return r
}

func (r *dedupRun) addQueue(name string, shards int, scope string, purged bool) {
	q := &dedupQueue{
		simulated:  r.createQueue(name, shards, "DeduplicationScope", scope, "YdbMaxActivePartitions", "40"),
		w:          r.simulation,
		perGroup:   scope == "messageGroup",
		purged:     purged,
		partitions: int64(shards),
		received:   make(map[string]*ask),
	}
	q.journal = r.All[0].JournalPath(name)
	q.salt = r.entry(name).IDSalt
	q.incarnation = r.entry(name).Incarnation
	for s := range shards {
		q.active = append(q.active, int64(s))
		q.groups = append(q.groups, teststack.GroupInShard(s, shards))
	}
	if shards == 1 {
		q.groups = []string{teststack.GroupInShard(0, 4), teststack.GroupInShard(1, 4), teststack.GroupInShard(3, 4)} // Splits separate them.
	}
	r.aimAt(name, "queue", "queue journal")
	r.fifos = append(r.fifos, q)
}

func (r *dedupRun) run() {
	ctx, stopClients := context.WithTimeout(context.Background(), simDedupTime)
	defer stopClients()
	var clients sync.WaitGroup
	for _, q := range r.fifos {
		work := []func(context.Context, *rand.Rand){q.produce, q.writeThroughTopic, q.consume, q.reuseAtExpiry}
		if q.purged {
			work[len(work)-1] = q.purgeOften
		}
		for _, client := range work {
			rnd := source(70, r.faults.Uint64())
			clients.Go(func() { client(ctx, rnd) })
		}
	}
	r.disturbIDs(ctx)
	clients.Wait()
	teststack.Sleep(context.Background(), simOverdue)
	for _, q := range r.fifos {
		rnd := source(71, r.faults.Uint64())
		clients.Go(func() { q.drain(rnd) })
	}
	clients.Wait()
	for _, q := range r.fifos {
		q.check()
	}
	r.background.Wait()
	for _, m := range r.lost { // they are closed in the end
		m.YDBLink.Mend()
	}
}

// freshName returns an ID that nobody has used.
func (q *dedupQueue) freshName(rnd *rand.Rand) dedupName {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.names++
	return dedupName{fmt.Sprint("id", q.names), q.groups[rnd.IntN(len(q.groups))]}
}

// usedName returns the name of one of the latest writes.
func (q *dedupQueue) usedName(rnd *rand.Rand, latest int) dedupName {
	q.mu.Lock()
	writes := q.writes
	q.mu.Unlock()
	if len(writes) == 0 {
		return q.freshName(rnd)
	}
	return writes[len(writes)-1-rnd.IntN(min(latest, len(writes)))].dedupName
}

// anyName returns a new ID or a used one, which is sometimes in another group.
func (q *dedupQueue) anyName(rnd *rand.Rand) dedupName {
	switch n := rnd.IntN(20); {
	case n < 8:
		return q.freshName(rnd)
	case n < 15:
		return q.usedName(rnd, simRecent)
	case n < 19:
		return q.usedName(rnd, 1000)
	}
	return dedupName{q.usedName(rnd, simRecent).id, q.groups[rnd.IntN(len(q.groups))]}
}

func (q *dedupQueue) newWrite(name dedupName, foreign bool) *dedupWrite {
	q.mu.Lock()
	defer q.mu.Unlock()
	write := &dedupWrite{dedupName: name, body: fmt.Sprint("w", len(q.writes)), foreign: foreign}
	if n := uint64(len(q.writes)); foreign && n%3 == 0 {
		write.otherQueue = codec.Stamp{Incarnation: ^q.incarnation, Generation: n % 2}
	}
	q.writes = append(q.writes, write)
	if !foreign {
		q.sends = append(q.sends, write)
	}
	return write
}

// sendAt reports whether a send was acknowledged.
func (q *dedupQueue) sendAt(m *teststack.FleetMember, name dedupName) bool {
	s := q.newWrite(name, false)
	in := object{"QueueUrl": q.url, "MessageBody": s.body, "MessageGroupId": s.group, "MessageDeduplicationId": s.id}
	s.messageID = teststack.Text(q.w.callAt(context.Background(), m, &s.ask, "SendMessage", in)["MessageId"])
	return s.messageID != ""
}

// send sends at random gateways, and retries a few times.
func (q *dedupQueue) send(rnd *rand.Rand, name dedupName) {
	for range 3 {
		m, over := q.w.pick(rnd)
		acknowledged := q.sendAt(m, name)
		over()
		if acknowledged {
			return
		}
	}
}

func (q *dedupQueue) produce(ctx context.Context, rnd *rand.Rand) {
	for teststack.Sleep(ctx, time.Duration(rnd.IntN(4000))*time.Millisecond) {
		q.send(rnd, q.anyName(rnd))
	}
}

// reuseAtExpiry repeats sends shortly before or after their IDs expire.
func (q *dedupQueue) reuseAtExpiry(ctx context.Context, rnd *rand.Rand) {
	if !teststack.Sleep(ctx, simWindow-time.Minute) {
		return
	}
	q.mu.Lock()
	sends := q.sends
	q.mu.Unlock()
	for _, s := range sends {
		q.w.h.mu.Lock()
		began := s.from.at
		q.w.h.mu.Unlock()
		spread := []time.Duration{20 * time.Millisecond, 2 * time.Second}[rnd.IntN(2)]
		wait := time.Until(began.Add(simWindow - spread + time.Duration(rnd.Int64N(int64(2*spread)))))
		if wait < 0 {
			continue
		}
		if !teststack.Sleep(ctx, wait) {
			return
		}
		q.send(rnd, s.dedupName)
	}
}

// writeThroughTopic writes messages as another application does. Sends use the same IDs, before and afterwards.
func (q *dedupQueue) writeThroughTopic(ctx context.Context, rnd *rand.Rand) {
	pool, err := partition.New(partition.Options{Topics: q.w.Server.Conn.Topics()})
	if err != nil {
		q.w.T.Error(err)
		return
	}
	defer func() { testcheck.Must(q.w.T, pool.Close(context.Background())) }()
	for teststack.Sleep(ctx, time.Duration(rnd.IntN(12_000))*time.Millisecond) {
		write := q.newWrite(q.anyName(rnd), true)
		q.w.h.begin(&write.ask, "the Topic API")
		v := done
		if q.store(pool, write, rnd.IntN(2) == 0) != nil {
			v = unknown
			pool.Forget(q.path())
		}
		q.w.h.end(&write.ask, v)
	}
}

// store writes a message to the partition of its group, which it looks up in pool.
func (q *dedupQueue) store(pool *partition.Pool, write *dedupWrite, private bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	record, err := q.foreignRecord(write, private)
	if err != nil {
		return err
	}
	partitions, err := pool.Map(ctx, q.path())
	if err != nil {
		return err
	}
	target, _ := partitions.ForGroup(write.group)
	stream, last, err := ydb.OpenWriter(ctx, q.w.Server.Conn.Topics(), q.path(), target, record.ProducerID)
	if err != nil {
		return err
	}
	data := &Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{SeqNo: last + 1, Data: record.Data, UncompressedSize: int64(len(record.Data))}
	for _, item := range record.Metadata {
		data.MetadataItems = append(data.MetadataItems, &Ydb_Topic.MetadataItem{Key: item.Key, Value: item.Value})
	}
	request := &Ydb_Topic.StreamWriteMessage_WriteRequest{Codec: record.Codec, Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{data}}
	err = ydb.SendWrite(stream, &Ydb_Topic.StreamWriteMessage_FromClient{ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: request}})
	if err != nil {
		return err
	}
	_, err = ydb.ReceiveWrite(stream)
	return err
}

// foreignRecord encodes a send to another queue, or else the message of a writer that has copied the metadata of a send.
func (q *dedupQueue) foreignRecord(write *dedupWrite, private bool) (codec.Record, error) {
	m := &codec.Message{Body: []byte(write.body), GroupID: write.group, DeduplicationID: write.id, PrivateDeduplication: private}
	if write.otherQueue != (codec.Stamp{}) {
		record, err := codec.EncodeStamped(m, &write.otherQueue)
		record.ProducerID = "sqsgate/other"
		return record, err
	}

	record, err := codec.EncodeStamped(m, &codec.Stamp{Incarnation: q.incarnation})
	record.ProducerID = "application"
	if !private {
		record.Metadata = slices.Insert(record.Metadata, 0, codec.Item{Key: "__sqs_deduplication_id", Value: []byte("copied")})
	}
	return record, err
}

// simDedupPoll is the wait of a dedupQueue's receives.
const simDedupPoll = 3 * time.Second

// take receives and deletes messages. It reports whether the response was empty.
func (q *dedupQueue) take(rnd *rand.Rand) (empty bool) {
	a := new(ask)
	in := object{"QueueUrl": q.url, "MaxNumberOfMessages": 10, "WaitTimeSeconds": int(simDedupPoll.Seconds()), "VisibilityTimeout": 5}
	all := teststack.MessagesOf(q.w.call(context.Background(), rnd, a, "ReceiveMessage", in))
	for _, got := range all {
		q.mu.Lock()
		if id := teststack.Text(got["MessageId"]); q.received[id] == nil {
			q.received[id] = a
		}
		q.mu.Unlock()
		q.w.call(context.Background(), rnd, new(ask), "DeleteMessage", object{"QueueUrl": q.url, "ReceiptHandle": got["ReceiptHandle"]})
	}
	return a.verdict == done && len(all) == 0
}

func (q *dedupQueue) consume(ctx context.Context, rnd *rand.Rand) {
	for teststack.Sleep(ctx, time.Duration(rnd.IntN(4000))*time.Millisecond) {
		if time.Now().UnixNano() >= q.pausedUntil.Load() {
			q.take(rnd)
		}
	}
}

// drain takes messages until none has come for longer than a lease lasts.
func (q *dedupQueue) drain(rnd *rand.Rand) {
	quiet := 0
	for range 200 {
		quiet++
		if !q.take(rnd) {
			quiet = 0
			teststack.Sleep(context.Background(), 200*time.Millisecond)
		}
		if quiet == 4 {
			return
		}
	}
	q.w.T.Errorf("%s does not become empty%s", q.name, q.w.h.lockedStory())
}

func (q *dedupQueue) purge(rnd *rand.Rand) verdict {
	a := new(ask)
	q.mu.Lock()
	q.purges = append(q.purges, a)
	q.mu.Unlock()
	q.w.call(context.Background(), rnd, a, "PurgeQueue", object{"QueueUrl": q.url})
	return a.verdict
}

func (q *dedupQueue) purgeOften(ctx context.Context, rnd *rand.Rand) {
	for teststack.Sleep(ctx, time.Duration(rnd.IntN(90_000))*time.Millisecond) {
		name := q.usedName(rnd, simRecent)
		q.purge(rnd)
		q.send(rnd, name)
	}
}

// split splits the active partition with a given index, modulo their number. It reports whether it did.
func (q *dedupQueue) split(index int) bool {
	q.mu.Lock()
	index %= len(q.active)
	parent := q.active[index]
	q.mu.Unlock()
	err := q.w.control.Split(q.path(), parent)
	q.w.h.note("partition %d of %s is split: %v", parent, q.name, err)
	if err != nil {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.active = append(slices.Delete(q.active, index, index+1), q.partitions, q.partitions+1)
	q.partitions += 2
	return true
}

// dropJournal reports whether the journal was dropped.
func (q *dedupQueue) dropJournal() bool {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	a := new(ask)
	q.mu.Lock()
	q.drops = append(q.drops, a)
	q.mu.Unlock()
	q.w.lastDrop.Store(time.Now().UnixMilli())
	q.w.h.begin(a, "the Topic API")
	response, err := q.w.Server.Conn.Topics().DropTopic(ctx, &Ydb_Topic.DropTopicRequest{Path: q.journal})
	v := done
	if ydb.Operation(response.GetOperation(), err, nil) != nil {
		v = unknown
	}
	q.w.h.end(a, v)
	return v == done
}
