package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/consumer/journal"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/ydb"
	"sqsgate/partition"
	"sqsgate/topicd"
)

const (
	topic     = "/local/q"
	shared    = "ydb-sqs-consumer"
	stateRoot = "/local/sqsgate"
)

// stack is an in-process topic server with one consumer. It runs in a synctest bubble, where
// time passes when all goroutines are blocked.
type stack struct {
	t       testing.TB
	fs      vfs.FS
	control *topicd.Control
	server  *testserver.Server
	conn    *ydb.Conn
	profile topicd.Profile
	options consumer.Options
	c       *consumer.Consumer

	generations *generationStore // of the FIFO queue
}

// bubble runs test with and without a coordinated Home, in virtual time, with a stack whose topic has some
// partitions. Everything is closed at the end.
func bubble(t *testing.T, partitions int64, test func(t *testing.T, s *stack), change ...func(*consumer.Options)) {
	t.Helper()
	inEachMode(t, withStack(partitions, test, change...))
}

// bubbleIn is bubble for a test that is about one mode.
func bubbleIn(t *testing.T, m mode, partitions int64, test func(t *testing.T, s *stack), change ...func(*consumer.Options)) {
	t.Helper()
	m.run(t, withStack(partitions, test, change...))
}

// bubbleWithoutBlobs is bubble with one partition on the embedded server. It is for tests that count the
// messages which the gateway asks for, because a cluster returns whole blobs whatever it is asked.
func bubbleWithoutBlobs(t *testing.T, test func(t *testing.T, s *stack)) {
	t.Helper()
	inEachMode(t, func(t *testing.T, m mode) {
		s := openAs(t, vfs.NewCrashableMem(), testserver.NoProfile, m.apply)
		defer s.close()
		s.createTopic(topic, 1)
		test(t, s)
	})
}

func withStack(partitions int64, test func(t *testing.T, s *stack), change ...func(*consumer.Options)) func(*testing.T, mode) {
	return func(t *testing.T, m mode) {
		s := open(t, vfs.NewCrashableMem(), append([]func(*consumer.Options){m.apply}, change...)...)
		defer s.close()
		s.createTopic(topic, partitions)
		test(t, s)
	}
}

// open starts a server on fs, and a consumer.
func open(t testing.TB, fs vfs.FS, change ...func(*consumer.Options)) *stack {
	t.Helper()
	return openAs(t, fs, topicd.ProfileNewest, change...)
}

// openAs starts a server with a cluster profile, and a consumer.
func openAs(t testing.TB, fs vfs.FS, profile topicd.Profile, change ...func(*consumer.Options)) *stack {
	t.Helper()
	options := topicd.Options{FS: fs, Profile: profile}
	if profile == topicd.ProfileCloud {
		options.EnforceQuota = true
		options.BlobBytes = 1 << 20 // The takeover tests scale their backlog down by 15, and the blobs by 8.
	}
	return openWith(t, options, change...)
}

// openWith starts a server with the given options, and a consumer.
func openWith(t testing.TB, options topicd.Options, change ...func(*consumer.Options)) *stack {
	t.Helper()
	options.Control = topicd.NewControl() // in benchmarks too
	server := testserver.Start(t, options)
	s := &stack{t: t, fs: options.FS, profile: options.Profile, server: server, control: server.Control, conn: server.Conn}
	s.generations = new(generationStore)
	s.options = consumer.Options{Topics: s.conn.Topics(), Scheme: s.conn.Scheme(), Database: "/local", StateRoot: "sqsgate", Home: soleHome{}}
	s.options.ReadQuota = options.Profile == topicd.ProfileCloud
	s.options.Writers = s.newPool()
	for _, c := range change {
		c(&s.options)
	}
	s.c = s.another("first")
	return s
}

// newPool returns writers that are closed when the test ends.
func (s *stack) newPool() *partition.Pool {
	s.t.Helper()
	pool, err := partition.New(partition.Options{Topics: s.conn.Topics()})
	testcheck.Must(s.t, err)
	s.t.Cleanup(func() { testcheck.Must(s.t, pool.Close(context.Background())) })
	return pool
}

// another creates a further consumer on the same server, as another gateway would.
func (s *stack) another(address string) *consumer.Consumer {
	s.t.Helper()
	o := s.options
	o.Address = address
	c, err := consumer.New(o)
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

func (s *stack) close() {
	s.closeConsumer(s.c)
	if err := s.server.Close(); err != nil {
		s.t.Errorf("closing the server: %v", err)
	}
}

func (s *stack) closeConsumer(c *consumer.Consumer) {
	if err := c.Close(context.Background()); err != nil {
		s.t.Errorf("closing the consumer: %v", err)
	}
}

// restart stops the consumer gracefully and starts a new one.
func (s *stack) restart() {
	s.closeConsumer(s.c)
	s.c = s.another("restarted")
}

// crash simulates a power failure: it starts a new server and a new consumer on what the disk holds
// now.
func (s *stack) crash() {
	s.goOn(s.powerFailure(vfs.CrashCloneCfg{}))
}

// powerFailure returns what the disk would hold after a power failure now. The stack keeps running.
func (s *stack) powerFailure(cfg vfs.CrashCloneCfg) *vfs.MemFS {
	mem, ok := s.fs.(*vfs.MemFS)
	if !ok {
		s.t.Fatal("the file system cannot crash")
	}
	return mem.CrashClone(cfg)
}

// goOn replaces the stack with one on another disk.
func (s *stack) goOn(after *vfs.MemFS) {
	s.close()
	next := openAs(s.t, after, s.profile, func(o *consumer.Options) { o.Home = s.options.Home })
	next.options.BodyCacheBytes = s.options.BodyCacheBytes
	next.generations = s.generations
	*s = *next
}

func (s *stack) createTopic(path string, partitions int64) {
	s.t.Helper()
	s.create(path, &Ydb_Topic.PartitioningSettings{MinActivePartitions: partitions})
}

// createSplitting creates a topic with one partition that can be split.
func (s *stack) createSplitting(path string) {
	s.t.Helper()
	s.createSplittingWith(path, 1)
}

func (s *stack) createSplittingWith(path string, partitions int64) {
	s.t.Helper()
	s.create(path, &Ydb_Topic.PartitioningSettings{
		MinActivePartitions: partitions, MaxActivePartitions: 10,
		AutoPartitioningSettings: &Ydb_Topic.AutoPartitioningSettings{
			Strategy: Ydb_Topic.AutoPartitioningStrategy_AUTO_PARTITIONING_STRATEGY_SCALE_UP,
		},
	})
}

// recreateWithTwoPartitions replaces the topic with one that has two unrelated partitions.
func (s *stack) recreateWithTwoPartitions() {
	s.dropTopic(topic)
	s.createSplittingWith(topic, 2)
}

func (s *stack) create(path string, partitioning *Ydb_Topic.PartitioningSettings) {
	s.t.Helper()
	resp, err := s.conn.Topics().CreateTopic(s.t.Context(), &Ydb_Topic.CreateTopicRequest{
		Path: path, PartitioningSettings: partitioning, Consumers: []*Ydb_Topic.Consumer{{Name: shared}},
	})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

func (s *stack) dropTopic(path string) {
	s.t.Helper()
	resp, err := s.conn.Topics().DropTopic(s.t.Context(), &Ydb_Topic.DropTopicRequest{Path: path})
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, nil))
}

// message is one message to write.
type message struct {
	body, group, deduplication string
	delay                      int  // seconds, with or without a group
	private                    bool // the server does not see the deduplication ID
	foreign                    bool // its deduplication ID is that of a Topic API writer, and not that of a send
	otherQueue                 bool // it is a send to another queue of the topic
	codec                      int32
}

// record encodes a message. One with a deduplication ID is a send of the current generation, unless it is foreign.
func (s *stack) record(m message) codec.Record {
	s.t.Helper()
	out := codec.Message{Body: []byte(m.body), GroupID: m.group, DeduplicationID: m.deduplication, DelaySeconds: -1, PrivateDeduplication: m.private}
	if m.delay > 0 {
		out.DelaySeconds = m.delay
	}
	record, err := codec.Encode(&out)
	if m.deduplication != "" && !m.foreign {
		stamp := codec.Stamp{Incarnation: spec(true).Incarnation, Generation: s.generations.current(0)}
		if m.otherQueue {
			stamp.Incarnation++
		}
		record, err = codec.EncodeStamped(&out, &stamp)
	}
	testcheck.Must(s.t, err)
	return record
}

// write stores messages in a partition and notifies the consumer, as the gateway does. It returns the
// offset of the first message.
func (s *stack) write(id int64, messages ...message) int64 {
	s.t.Helper()
	records := make([]partition.Message, len(messages))
	for i, m := range messages {
		records[i].Record = s.record(m)
	}
	return s.store(id, max(messages[0].codec, codec.Raw), records)[0].Offset
}

// store is write for records that are encoded already. It returns one result for each.
func (s *stack) store(id int64, codecID int32, records []partition.Message) []partition.Result {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	stream, err := s.conn.Topics().StreamWrite(ctx)
	if err != nil {
		s.t.Fatal(err)
	}
	init := &Ydb_Topic.StreamWriteMessage_InitRequest{
		Path: topic, Partitioning: &Ydb_Topic.StreamWriteMessage_InitRequest_PartitionId{PartitionId: id},
	}
	testcheck.Must(s.t, stream.Send(&Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_InitRequest{InitRequest: init},
	}))
	answer := func() *Ydb_Topic.StreamWriteMessage_FromServer {
		m, err := stream.Recv()
		if err == nil {
			err = ydb.Check(m.GetStatus(), m.GetIssues())
		}
		testcheck.Must(s.t, err)
		return m
	}
	answer()

	request := &Ydb_Topic.StreamWriteMessage_WriteRequest{Codec: codecID}
	for i := range records {
		record := records[i].Record
		data := &Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{
			SeqNo: int64(i + 1), CreatedAt: timestamppb.Now(), Data: record.Data, UncompressedSize: int64(len(record.Data)),
		}
		for _, item := range record.Metadata {
			data.MetadataItems = append(data.MetadataItems, &Ydb_Topic.MetadataItem{Key: item.Key, Value: item.Value})
		}
		request.Messages = append(request.Messages, data)
	}
	testcheck.Must(s.t, stream.Send(&Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: request},
	}))

	var results []partition.Result
	for len(results) < len(records) {
		for _, ack := range answer().GetWriteResponse().GetAcks() {
			result := partition.Result{Partition: id, Offset: ack.GetWritten().GetOffset()}
			if ack.GetSkipped() != nil {
				result.Err = partition.ErrSkipped
			} else {
				s.c.Wrote(topic, id, result.Offset)
			}
			results = append(results, result)
		}
	}
	return results
}

// plain returns messages that have only a body.
func plain(bodies ...string) []message {
	list := make([]message, len(bodies))
	for i, b := range bodies {
		list[i] = message{body: b}
	}
	return list
}

// spec returns the Spec of the topic's queue.
func spec(fifo bool) consumer.Spec {
	return consumer.Spec{
		Topic: topic, Consumer: shared, Incarnation: 7, OwnJournal: true, FIFO: fifo,
		Settings: consumer.Settings{Retention: 4 * 24 * time.Hour},
	}
}

// fifoSpec returns the Spec of a FIFO queue with purge generations.
func (s *stack) fifoSpec() consumer.Spec {
	of := spec(true)
	of.Generations = s.generations.view()
	return of
}

func (s *stack) standard() *consumer.Queue { return s.c.Queue(spec(false)) }
func (s *stack) fifo() *consumer.Queue     { return s.c.Queue(s.fifoSpec()) }

// receive requests up to 10 messages with a visibility timeout of a minute and the given wait time.
func (s *stack) receive(q *consumer.Queue, wait time.Duration) []consumer.Received {
	s.t.Helper()
	return s.receiveFor(q, wait, time.Minute)
}

func (s *stack) receiveFor(q *consumer.Queue, wait, visibility time.Duration) []consumer.Received {
	s.t.Helper()
	got, err := q.Receive(s.t.Context(), consumer.ReceiveRequest{Max: 10, Visibility: visibility, Wait: wait})
	if err != nil {
		s.t.Fatalf("receiving: %v", err)
	}
	return got
}

// want receives until all the bodies have arrived, in any order, and returns the messages by body.
func (s *stack) want(q *consumer.Queue, want ...string) map[string]consumer.Received {
	s.t.Helper()
	got := make(map[string]consumer.Received)
	for deadline := time.Now().Add(time.Minute); len(got) < len(want) && time.Now().Before(deadline); {
		for _, m := range s.receive(q, time.Second) {
			got[string(m.Record.Data)] = m
		}
	}
	for _, body := range want {
		if _, there := got[body]; !there {
			s.t.Fatalf("%q did not come; got %v", body, bodies(mapValues(got)))
		}
	}
	if len(got) != len(want) {
		s.t.Fatalf("got %v, want %v", bodies(mapValues(got)), want)
	}
	return got
}

func (s *stack) wantNone(q *consumer.Queue, wait time.Duration) {
	s.t.Helper()
	if got := s.receive(q, wait); len(got) > 0 {
		s.t.Fatalf("received %v, want nothing", bodies(got))
	}
}

func (s *stack) delete(q *consumer.Queue, messages ...consumer.Received) {
	s.t.Helper()
	handles := make([]string, len(messages))
	for i, m := range messages {
		handles[i] = m.Handle
	}
	testcheck.Must(s.t, errors.Join(q.Delete(s.t.Context(), handles)...))
}

func (s *stack) hide(q *consumer.Queue, m consumer.Received, d time.Duration) {
	s.t.Helper()
	testcheck.Must(s.t, q.ChangeVisibility(s.t.Context(), []consumer.VisibilityChange{{Handle: m.Handle, Timeout: d}})[0])
}

func (s *stack) wantCounts(q *consumer.Queue, visible, inFlight, delayed int64) {
	s.t.Helper()
	got, err := q.Counts(s.t.Context())
	if want := (consumer.Counts{Visible: visible, InFlight: inFlight, Delayed: delayed}); err != nil || got != want {
		s.t.Errorf("counts %+v, %v; want %+v", got, err, want)
	}
}

// committed returns the partition's committed offset on the server.
func (s *stack) committed(topic, name string, partition int64) int64 {
	s.t.Helper()
	resp, err := s.conn.Topics().DescribeConsumer(s.t.Context(), &Ydb_Topic.DescribeConsumerRequest{Path: topic, Consumer: name, IncludeStats: true})
	var result Ydb_Topic.DescribeConsumerResult
	testcheck.Must(s.t, ydb.Operation(resp.GetOperation(), err, &result))
	for _, p := range result.GetPartitions() {
		if p.GetPartitionId() == partition {
			return p.GetPartitionConsumerStats().GetCommittedOffset()
		}
	}
	s.t.Fatalf("%s has no partition %d", topic, partition)
	return 0
}

func journalPath() string { return journal.Path(stateRoot, path.Base(topic), shared, 7) }

// orderTrims makes the server apply the journal's trims in the order of their offsets, once the test lets time pass.
// The consumer sends them concurrently, so an older one can arrive last, and retain records until the next trim.
func (s *stack) orderTrims() (undo func()) {
	return s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		trim, isCommit := p.Message.(*Ydb_Topic.CommitOffsetRequest)
		if !isCommit || p.Path != journalPath() {
			return topicd.Fault{}
		}

		return topicd.Fault{Delay: time.Duration(trim.GetOffset()) * time.Nanosecond}
	})
}

// fence takes the journal of a partition over, as another owner would.
func (s *stack) fence(partition int64) {
	s.t.Helper()
	log, _, err := journal.Open(s.t.Context(), journal.Options{
		Topics: s.conn.Topics(), Path: journalPath(), Partition: 0, Owner: "another",
		Key:   journal.Key{Incarnation: 7, Partition: partition},
		Acked: func(journal.Ack) {},
	})
	testcheck.Must(s.t, err)
	log.Close()
}

func bodies(messages []consumer.Received) []string {
	list := make([]string, len(messages))
	for i, m := range messages {
		list[i] = string(m.Record.Data)
	}
	return list
}

func mapValues(m map[string]consumer.Received) []consumer.Received {
	list := make([]consumer.Received, 0, len(m))
	for _, r := range m {
		list = append(list, r)
	}
	slices.SortFunc(list, func(a, b consumer.Received) int { return int(a.Offset - b.Offset) })
	return list
}

// numbered returns the bodies name0, name1, ...
func numbered(name string, count int) []string {
	list := make([]string, count)
	for i := range list {
		list[i] = fmt.Sprint(name, i)
	}
	return list
}

// unavailable is the status that the server returns when it has lost a node.
const unavailable = Ydb.StatusIds_UNAVAILABLE

// tenForAMinute is a receive that does not wait.
var tenForAMinute = consumer.ReceiveRequest{Max: 10, Visibility: time.Minute}
