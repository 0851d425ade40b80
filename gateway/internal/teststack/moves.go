package teststack

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/movetask"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/ydb"
)

func (s *Neighbors) WantRedriveWarnings(query string, want ...string) {
	s.T.Helper()
	var got admin.RedriveWarnings
	s.Peek(s.Dead+"/redrive-warnings?"+query, http.StatusOK, &got)
	if got.Warnings == nil || !slices.EqualFunc(got.Warnings, want, strings.Contains) {
		s.T.Errorf("the warnings for %q are %q, want %q", query, got.Warnings, want)
	}
}

// CreateWithDeadLetters creates the queues "jobs" and "dead" with a suffix, and returns their names.
func (s *Stack) CreateWithDeadLetters(suffix string, shards int, more ...string) (jobs, dead string) {
	jobs, dead = "jobs"+suffix, "dead"+suffix
	s.Create(dead, Sharded(dead, shards, more...))
	s.Create(jobs, Sharded(jobs, 1, "RedrivePolicy", RedrivePolicy(dead, 1)))
	return jobs, dead
}

// SendGrouped sends each body in the group that its first letter names.
func (s *Stack) SendGrouped(queue string, bodies ...string) {
	s.T.Helper()
	for _, body := range bodies {
		in := object{"QueueUrl": queue, "MessageBody": body, "MessageGroupId": body[:1]}
		if strings.HasSuffix(body, "!") { // These attributes need the envelope codec.
			in["MessageAttributes"] = object{"a": object{"DataType": "String", "StringValue": strings.Repeat("x", 5000)}}
		}
		s.Call("SendMessage", in)
	}
}

// FailAll receives the messages of a queue without deleting them, until a poll of a second is empty.
func (s *Stack) FailAll(queue string) {
	s.T.Helper()
	for range 100 {
		if len(s.Messages(queue, object{"VisibilityTimeout": 0, "WaitTimeSeconds": 1})) == 0 {
			return
		}
	}
}

func (s *Stack) StartMove(source, destination string, rate int) (handle string) {
	s.T.Helper()
	in := object{"SourceArn": QueuePrefix + source}
	if destination != "" {
		in["DestinationArn"] = QueuePrefix + destination
	}
	if rate > 0 {
		in["MaxNumberOfMessagesPerSecond"] = rate
	}
	return Text(s.Call("StartMessageMoveTask", in)["TaskHandle"])
}

// MoveState describes the latest task of a queue, such as "RUNNING 2/5".
func (s *Stack) MoveState(source string) string {
	t := s.Catalog.Tasks(source)[0]
	return fmt.Sprintf("%s %d/%d", t.Status, t.Moved, t.ToMove)
}

// WantMove calls meanwhile until the latest task of a queue has ended, and compares its moveState.
func (s *Stack) WantMove(source, want string, meanwhile func()) {
	s.T.Helper()
	for began := time.Now(); s.Catalog.Tasks(source)[0].Status.Active() && time.Since(began) < 2*time.Minute; {
		meanwhile()
	}
	if got := s.MoveState(source); got != want {
		s.T.Fatalf("the task is %s, want %s: %s", got, want, s.Catalog.Tasks(source)[0].Reason)
	}
}

func ASecond() { testcheck.Sleep(time.Second) }

// WantStored compares the bodies in the topic of a queue. Only those with the same first letter must be in order.
func (f *Fleet) WantStored(queue string, want ...string) {
	f.T.Helper()
	got := f.StoredBodies("/local/" + queue)
	slices.SortStableFunc(got, func(a, b string) int { return strings.Compare(a[:1], b[:1]) })
	if !slices.Equal(got, want) {
		f.T.Errorf("%s has %q, want %q", queue, got, want)
	}
}

// Neighbors is a gateway that runs tasks, and has two queues on one topic. Only billing has a dead-letter queue.
type Neighbors struct {
	*Stack
	Orders, Billing, Dead string
	TaskLog               testcheck.Log
}

// RunningTasks is inBubble for a gateway that runs move tasks and replays. They write to log.
func RunningTasks(t *testing.T, p Parts, log *testcheck.Log, test func(t *testing.T, s *Stack)) {
	t.Helper()
	var tasks *movetask.Runner
	configure := p.Gateway
	p.Gateway = func(o *gateway.Options) {
		if configure != nil {
			configure(o)
		}

		var err error
		tasks, err = movetask.New(movetask.Options{Catalog: o.Catalog, Logger: slog.New(slog.NewTextHandler(log, nil))})
		testcheck.Must(t, err)
		o.MoveTasks = tasks
	}

	InBubble(t, p, func(t *testing.T, s *Stack) {
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- tasks.Run(ctx, s.Server) }()
		defer func() {
			stop()
			testcheck.Must(t, <-done)
		}()
		test(t, s)
	})
}

func WithNeighbors(t *testing.T, p Parts, suffix string, test func(t *testing.T, s *Neighbors)) {
	t.Helper()
	n := &Neighbors{Orders: "orders" + suffix, Billing: "orders" + suffix + "@billing" + suffix, Dead: "dead" + suffix}
	RunningTasks(t, p, &n.TaskLog, func(t *testing.T, s *Stack) {
		n.Stack = s
		s.Create(n.Dead, Sharded(n.Dead, 1))
		s.Create(n.Orders, Sharded(n.Orders, 1))
		n.CreateBilling()
		test(t, n)
	})
}

func (s *Neighbors) CreateBilling() {
	s.Create(s.Billing, Sharded(s.Billing, 1, "RedrivePolicy", RedrivePolicy(s.Dead, 1)))
}

// Poison sends a message that orders processes, and that billing dead-letters.
func (s *Neighbors) Poison(body string) {
	s.T.Helper()
	s.SendGrouped(s.Orders, body)
	s.WantBodies(s.Orders, body)
	s.FailAll(s.Billing)
}

// MoveOne runs a task that moves the only dead letter.
func (s *Neighbors) MoveOne(destination string) {
	s.T.Helper()
	s.StartMove(s.Dead, destination, 0)
	s.WantMove(s.Dead, "COMPLETED 1/1", ASecond)
}

func (s *Neighbors) Replay(queue, query string, want int64) {
	s.T.Helper()
	s.AdminChange(http.MethodPost, queue+"/replays?"+query, new(admin.Replay))
	if r := s.AwaitReplay(queue); r.Status != "COMPLETED" || r.Sent != want {
		s.T.Fatalf("the replay is %+v, want %d messages", r, want)
	}
}

func RedrivePolicy(deadLetters string, maxReceives int) string {
	return fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%d}`, SimQueuePrefix+deadLetters, maxReceives)
}

// StoredBodies reads a topic through a connection that belongs to no gateway.
func (f *Fleet) StoredBodies(path string) (bodies []string) {
	topics := f.Server.Conn.Topics()
	d, err := ydb.Describe(f.T.Context(), topics, ydb.DescribeRequest{Path: path})
	testcheck.Must(f.T, err)
	for _, p := range d.Partitions {
		err := ydb.SourceOf(topics, path, p.ID).Tail(f.T.Context(), 0, time.UnixMilli(0), func(m *ydb.Message) { bodies = append(bodies, string(m.Data)) })
		testcheck.Must(f.T, err)
	}
	return bodies
}
