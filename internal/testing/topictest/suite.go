package topictest

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

// waitLimit is how long a test may take. A split can take many seconds on a YDB cluster.
const waitLimit = 45 * time.Second

// Target is the server under test.
type Target struct {
	Conn     grpc.ClientConnInterface // must add any headers that the server requires
	Database string                   // absolute path; topics are created directly below it
	Prefix   string                   // prefix of the topics' names
	// Changefeed is the absolute path of a disposable changefeed, which tests try to write to and to drop. If it
	// is empty, those tests are skipped.
	Changefeed string
	// Restarter is nil if the server's tablets cannot be restarted; the restart test is then skipped.
	Restarter Restarter
	// Patience is how long a test waits for a response that some versions never send. The default is a second.
	Patience time.Duration
	// LargeRequests is the number of requests of 4 MiB that fill a partition. Three complete a blob. The default is one.
	LargeRequests int

	// Only topicd has these.
	controller controller
	version    version
}

// Restarter restarts the tablet of a coordination node, which is away for the given time.
// *topicd.Control implements it.
type Restarter interface {
	RestartCoordinationNode(path string, away time.Duration) error
}

// Run runs the whole suite. A test that fails, panics or hangs does not keep the others from running.
func Run(t *testing.T, target Target) {
	t.Helper()
	for _, group := range groups(target) {
		t.Run(group.name, func(t *testing.T) {
			for _, b := range group.tests {
				t.Run(b.name, func(t *testing.T) { b.check(t, target, waitLimit) })
			}
		})
	}
}

// testGroup is the tests of one area.
type testGroup struct {
	name  string
	tests []behaviour
}

func groups(target Target) []testGroup {
	return []testGroup{
		{"scheme", schemeTests()},
		{"write", writeTests()},
		{"read", readTests()},
		{"commit", commitTests()},
		{"split", splitTests()},
		{"lineage", lineageTests()},
		{"rely", gatewayTests()},
		{"size", sizeTests(cmp.Or(target.LargeRequests, 1))},
		{"coordination", append(coordinationTests(), restartTests(target.Restarter)...)},
		{"retold", retoldTests()},
		{"changefeed", changefeedTests(target.Changefeed)},
	}
}

// behaviour is one test.
type behaviour struct {
	name string
	run  func(s *subject)
}

// check runs the test in its own goroutine, which Fatal and Skip end. The test's calls are cancelled after limit, and
// a test that still does not return is abandoned.
func (b behaviour) check(t *testing.T, target Target, limit time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	panicked := make(chan string, 1)
	go func() {
		defer close(panicked)
		defer func() {
			if cause := recover(); cause != nil {
				panicked <- fmt.Sprintf("%v\n%s", cause, debug.Stack())
			}
		}()
		b.run(newSubject(ctx, t, target))
	}()
	abandon := time.NewTimer(limit + limit/4)
	defer abandon.Stop()
	select {
	case cause, ok := <-panicked:
		if ok {
			t.Errorf("the test panicked: %s", cause)
		}
	case <-abandon.C:
		t.Errorf("the test did not return within %v", limit)
	}
}

// subject is the server as one test sees it, with a topic of its own.
type subject struct {
	*testing.T
	ctx    context.Context //nolint:containedctx // lives as long as the test
	conn   grpc.ClientConnInterface
	topics Ydb_Topic_V1.TopicServiceClient
	path   string

	// These come from the Target.
	patience   time.Duration
	controller controller
	version    version
}

func newSubject(ctx context.Context, t *testing.T, target Target) *subject {
	t.Helper()
	return &subject{
		T: t, ctx: ctx, conn: target.Conn, topics: Ydb_Topic_V1.NewTopicServiceClient(target.Conn),
		path:     strings.TrimRight(target.Database, "/") + "/" + target.Prefix + "topictest-" + rand.Text(),
		patience: cmp.Or(target.Patience, time.Second), controller: target.controller, version: target.version,
	}
}

// saw logs which of several acceptable behaviours the server has. The report of the cluster test lists these lines,
// so each must be understandable without the name of its test.
func (s *subject) saw(format string, args ...any) {
	s.Helper()
	s.Logf("saw: "+format, args...)
}

// notTried skips a test that the server cannot exercise. The report of the cluster test lists the reason.
func (s *subject) notTried(reason string) {
	s.Helper()
	s.Skip("not tried: " + reason)
}

// wantOneOf checks a status that differs between versions, and logs it.
func (s *subject) wantOneOf(what string, got Ydb.StatusIds_StatusCode, accepted ...Ydb.StatusIds_StatusCode) {
	s.Helper()
	if !slices.Contains(accepted, got) {
		s.Errorf("%s returns %v, want one of %v", what, got, accepted)
		return
	}
	s.saw("%s returns %v", what, got)
}

type response interface {
	GetOperation() *Ydb_Operations.Operation
}

// must fails the test unless the call has the status, and unpacks its result.
func (s *subject) must(res response, err error, want Ydb.StatusIds_StatusCode, into proto.Message) {
	s.Helper()
	if err != nil {
		s.Fatalf("the call failed: %v", err)
	}
	if op := res.GetOperation(); op.GetStatus() != want {
		s.Fatalf("status %v, want %v; issues %v", op.GetStatus(), want, op.GetIssues())
	} else if into != nil {
		if err := op.GetResult().UnmarshalTo(into); err != nil {
			s.Fatal(err)
		}
	}
}

// create creates the topic with the consumer "c", and drops it when the test ends.
func (s *subject) create(change func(*Ydb_Topic.CreateTopicRequest)) {
	s.Helper()
	req := &Ydb_Topic.CreateTopicRequest{
		Path: s.path, PartitioningSettings: &Ydb_Topic.PartitioningSettings{MinActivePartitions: 1},
		Consumers: []*Ydb_Topic.Consumer{{Name: "c"}},
	}
	if change != nil {
		change(req)
	}
	res, err := s.topics.CreateTopic(s.ctx, req)
	s.must(res, err, Ydb.StatusIds_SUCCESS, nil)
	s.Cleanup(func() {
		ctx, cancel := s.cleanupContext()
		defer cancel()
		// Some tests drop it themselves.
		_, _ = s.topics.DropTopic(ctx, &Ydb_Topic.DropTopicRequest{Path: s.path})
	})
}

// cleanupContext returns a context for calls after the test has ended.
func (s *subject) cleanupContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(s.ctx), waitLimit)
}
