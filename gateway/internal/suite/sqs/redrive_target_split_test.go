package sqs_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

const (
	transferSource = "from.fifo"
	transferTarget = "to.fifo"
	// transferGroups is the number of groups, and of the messages in each.
	transferGroups = 6
)

// transfer is a way in which a gateway writes messages to a FIFO queue without a send.
type transfer struct {
	name string
	// begin starts to transfer the messages of transferBodies. It returns a function that keeps the transfer going.
	begin func(s *teststack.Stack) (proceed func(*teststack.Stack))
}

var transfers = []transfer{
	{"dead letters", beginDeadLetters},
	{"move task", beginMoveTask},
	{"replay", beginReplay},
	{"SNS deliveries", beginDeliveries},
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
func fillSource(s *teststack.Stack, more ...string) (queueURL string) {
	queueURL = s.CreateQueue(transferSource, teststack.Sharded(transferSource, 1, more...))
	for _, body := range transferBodies() {
		s.Call("SendMessage", object{"QueueUrl": queueURL, "MessageBody": body, "MessageGroupId": groupOfBody(body)})
	}
	return queueURL
}

func beginDeadLetters(s *teststack.Stack) func(*teststack.Stack) {
	source := fillSource(s, "RedrivePolicy", teststack.RedrivePolicy(transferTarget, 1))
	return func(s *teststack.Stack) { s.Receive(source, object{"VisibilityTimeout": 0, "WaitTimeSeconds": 0}) }
}

func beginMoveTask(s *teststack.Stack) func(*teststack.Stack) {
	fillSource(s)
	s.CreateQueue("origin.fifo", teststack.Sharded("origin.fifo", 1, "RedrivePolicy", teststack.RedrivePolicy(transferSource, 1)))
	s.Call("StartMessageMoveTask", object{
		"SourceArn": teststack.QueueARNPrefix + transferSource, "DestinationArn": teststack.QueueARNPrefix + transferTarget, "MaxNumberOfMessagesPerSecond": 10,
	})
	return func(*teststack.Stack) {}
}

func beginReplay(s *teststack.Stack) func(*teststack.Stack) {
	s.DrainNow(fillSource(s))
	s.AdminCall(http.MethodPost, transferSource+"/replays?all=true&rate=10&to="+transferTarget, new(admin.Replay))
	return func(*teststack.Stack) {}
}

func beginDeliveries(s *teststack.Stack) func(*teststack.Stack) {
	topic := s.CreateSNSTopic("t.fifo", nil)
	s.SubscribeRaw(topic, transferTarget)
	unpublished := transferBodies()
	return func(s *teststack.Stack) {
		batch := unpublished[:min(len(unpublished), transferGroups)]
		unpublished = unpublished[len(batch):]
		for _, body := range batch {
			s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+topic.Name, "Message", body, "MessageGroupId", groupOfBody(body), "MessageDeduplicationId", body)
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
	f := teststack.NewFleet(t, teststack.FleetOptions{Log: new(testcheck.Log)})
	f.All = []*teststack.FleetMember{f.StartWithTasks("a"), f.StartWithTasks("b")}
	f.AwaitMembers()
	first := f.All[0].Stack
	target := first.CreateQueue(transferTarget, teststack.Sharded(transferTarget, c.shards))

	acknowledge := f.Control.Intercept(teststack.DropAcks(path))
	proceed := tr.begin(first)
	for tries := 0; len(f.StoredBodies(path)) == 0; tries++ {
		if tries == 100 {
			t.Fatal("the target has stored nothing")
		}
		proceed(first)
		testcheck.Elapse(100 * time.Millisecond)
	}
	writer, successor := f.All[0], f.All[1]
	if writer.YDBLink.Sessions("StreamWrite")[path] == 0 {
		writer, successor = successor, writer
	}
	if c.forgets {
		f.Control.ForgetProducers(path, 0)
	}
	resume := suspend(f, writer, successor)
	defer resume()
	if !c.resumes {
		writer.YDBLink.Cut()
		defer writer.YDBLink.Mend()
		f.Kill(writer)
	}
	testcheck.Elapse(time.Millisecond)
	inParents := len(f.StoredBodies(path))
	for partition := range c.shards * (1<<c.splits - 1) {
		testcheck.Must(t, f.Control.Split(path, int64(partition)))
	}
	acknowledge()

	want := transferBodies()
	for tries := 0; tries < 120 && len(f.StoredBodies(path)) < len(want); tries++ {
		proceed(successor.Stack)
		testcheck.Elapse(time.Second)
	}
	resume()
	testcheck.Elapse(time.Minute)
	if stored := len(f.StoredBodies(path)); stored != len(want) || inParents == len(want) {
		t.Errorf("the target has stored %d of %d messages, and %d of them before its split", stored, len(want), inParents)
	}
	wantSameGroups(t, successor.DrainNow(target), want)
}

// suspend holds the links of a gateway to the topic server and to another gateway.
func suspend(f *teststack.Fleet, m, other *teststack.FleetMember) (resume func()) {
	opens := []func(){m.YDBLink.Hold(), f.Net.Link(m.Name, other.Name).Hold(), f.Net.Link(other.Name, m.Name).Hold()}
	return func() {
		for _, open := range opens {
			open()
		}
	}
}
