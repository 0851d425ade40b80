package gateway_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/format"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/testsize"
	"sqsgate/internal/ydb"
	"sqsgate/members"
)

const (
	transferSource = "from.fifo"
	transferTarget = "to.fifo"
	// transferGroups is the number of groups, and of the messages in each.
	transferGroups = 6
)

// transfer is a way in which a gateway writes messages to a FIFO queue without a send.
type transfer struct {
	name  string
	level format.Level
	// begin starts to transfer the messages of transferBodies. It returns a function that keeps the transfer going.
	begin func(s *stack) (proceed func(*stack))
}

var transfers = []transfer{
	{"dead letters", format.Latest, beginDeadLetters},
	{"dead letters without lanes", format.Settings, beginDeadLetters},
	{"move task", format.Latest, beginMoveTask},
	{"replay", format.Latest, beginReplay},
	{"SNS deliveries", format.Latest, beginDeliveries},
}

// transferBodies returns the bodies in the order of their sends. Each begins with its group.
func transferBodies() (bodies []string) {
	for n := range transferGroups * transferGroups {
		bodies = append(bodies, fmt.Sprintf("g%d/%02d", n%transferGroups, n))
	}
	return bodies
}

func groupOfBody(body string) string {
	group, _, _ := strings.Cut(body, "/")
	return group
}

// fillSource creates the source queue with its messages. more holds names and values of further attributes.
func (s *stack) fillSource(more ...string) (queueURL string) {
	queueURL = s.create(transferSource, sharded(transferSource, 1, more...))
	for _, body := range transferBodies() {
		s.call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": body, "MessageGroupId": groupOfBody(body)})
	}
	return queueURL
}

func beginDeadLetters(s *stack) func(*stack) {
	source := s.fillSource("RedrivePolicy", redrivePolicy(transferTarget, 1))
	return func(s *stack) { s.messages(source, object{"VisibilityTimeout": 0, "WaitTimeSeconds": 0}) }
}

func beginMoveTask(s *stack) func(*stack) {
	s.fillSource()
	s.create("origin.fifo", sharded("origin.fifo", 1, "RedrivePolicy", redrivePolicy(transferSource, 1)))
	s.call("StartMessageMoveTask", object{
		"SourceArn": simQueuePrefix + transferSource, "DestinationArn": simQueuePrefix + transferTarget, "MaxNumberOfMessagesPerSecond": 10,
	})
	return func(*stack) {}
}

func beginReplay(s *stack) func(*stack) {
	s.takeAll(s.fillSource())
	s.adminChange(http.MethodPost, transferSource+"/replays?all=true&rate=10&to="+transferTarget, new(admin.Replay))
	return func(*stack) {}
}

func beginDeliveries(s *stack) func(*stack) {
	topic := s.fanOut("t.fifo", nil)
	s.subscribeRaw(topic, transferTarget)
	unpublished := transferBodies()
	return func(s *stack) {
		batch := unpublished[:min(len(unpublished), transferGroups)]
		unpublished = unpublished[len(batch):]
		for _, body := range batch {
			s.sns("Publish", "TopicArn", topicPrefix+topic.Name, "Message", body, "MessageGroupId", groupOfBody(body), "MessageDeduplicationId", body)
		}
	}
}

// A FIFO queue compares a transferred message only with those of its own partition. So the successor of a gateway that
// never saw its acknowledgements must itself find out what the parent partition has stored.
func TestTransferIsExactlyOnceWhenItsTargetSplitsDuringAFailover(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, tr := range transfers {
		for _, c := range []splitFailover{
			{shards: 1, splits: 1},
			{shards: 1, splits: 2, resumes: true},
			{shards: 2, splits: 1, resumes: true},
		} {
			if c.shards > 1 && tr.level < format.Cursors {
				continue
			}
			t.Run(fmt.Sprintf("%s %+v", tr.name, c), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) { c.run(t, tr) })
			})
		}
	}
}

// splitFailover replaces the gateway that writes to a queue, and splits that queue in between.
type splitFailover struct {
	shards  int  // of the target
	splits  int  // how often all active partitions split
	forgets bool // the target forgets the sequence numbers of the former writer
	resumes bool // the former writer was only paused, and continues after its successor
}

func (c splitFailover) run(t *testing.T, tr transfer) {
	const path = "/local/" + transferTarget
	f := (&fleet{t: t, net: newNetwork(), before: func() {}, log: new(testcheck.Log)}).open(nil)
	f.protocols = members.Protocols{Min: uint32(tr.level), Max: uint32(tr.level)}
	f.all = []*fleetMember{f.withTasks("a"), f.withTasks("b")}
	f.agree()
	first := f.all[0].stack
	target := first.create(transferTarget, sharded(transferTarget, c.shards))

	acknowledge := f.control.Intercept(dropAcks(path))
	proceed := tr.begin(first)
	for tries := 0; len(f.storedBodies(path)) == 0; tries++ {
		if tries == 100 {
			t.Fatal("the target has stored nothing")
		}
		proceed(first)
		testcheck.Elapse(100 * time.Millisecond)
	}
	writer, successor := f.all[0], f.all[1]
	if writer.topics.sessions("StreamWrite")[path] == 0 {
		writer, successor = successor, writer
	}
	if c.forgets {
		f.control.ForgetProducers(path, 0)
	}
	resume := f.suspend(writer, successor)
	defer resume()
	if !c.resumes {
		writer.topics.cut()
		defer writer.topics.mend()
		f.lose(writer)
	}
	testcheck.Elapse(time.Millisecond)
	inParents := len(f.storedBodies(path))
	for partition := range c.shards * (1<<c.splits - 1) {
		testcheck.Must(t, f.control.Split(path, int64(partition)))
	}
	acknowledge()

	want := transferBodies()
	for tries := 0; tries < 120 && len(f.storedBodies(path)) < len(want); tries++ {
		proceed(successor.stack)
		testcheck.Elapse(time.Second)
	}
	resume()
	testcheck.Elapse(time.Minute)
	if stored := len(f.storedBodies(path)); stored != len(want) || inParents == len(want) {
		t.Errorf("the target has stored %d of %d messages, and %d of them before its split", stored, len(want), inParents)
	}
	wantSameGroups(t, successor.takeAll(target), want)
}

// suspend holds the links of a gateway to the topic server and to another gateway.
func (f *fleet) suspend(m, other *fleetMember) (resume func()) {
	opens := []func(){m.topics.hold(), f.net.way(m.name, other.name).hold(), f.net.way(other.name, m.name).hold()}
	return func() {
		for _, open := range opens {
			open()
		}
	}
}

// storedBodies reads a topic through a connection that belongs to no gateway.
func (f *fleet) storedBodies(path string) (bodies []string) {
	topics := f.server.Conn.Topics()
	d, err := ydb.Describe(f.t.Context(), topics, ydb.DescribeRequest{Path: path})
	testcheck.Must(f.t, err)
	for _, p := range d.Partitions {
		err := ydb.SourceOf(topics, path, p.ID).Tail(f.t.Context(), 0, time.UnixMilli(0), func(m *ydb.Message) { bodies = append(bodies, string(m.Data)) })
		testcheck.Must(f.t, err)
	}
	return bodies
}
