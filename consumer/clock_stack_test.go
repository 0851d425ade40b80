package consumer_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsgate/consumer"
	"sqsgate/internal/clock"
	"sqsgate/internal/testing/testfault"
	"sqsgate/topicd"
)

// clockStack is a stack with one queue, whose gateway and topic server each have a clock that the test can set.
type clockStack struct {
	*stack
	wall, serverWall testfault.Clock
	isFIFO           bool
	settings         consumer.Settings
}

// newClockStack returns a stack with a retention period of five minutes. Unless it is remote, the test must set both clocks alike.
func newClockStack(t *testing.T, profile topicd.Profile, remote, fifo bool) *clockStack {
	t.Helper()
	s := &clockStack{isFIFO: fifo, settings: consumer.Settings{Retention: 5 * time.Minute}}
	options := topicd.Options{FS: vfs.NewMem(), Profile: profile, Clock: &s.serverWall}
	s.stack = openWith(t, options, func(o *consumer.Options) { o.Clock = &clock.Clock{Wall: s.wall.Now, Remote: remote} })
	s.createTopic(topic, 1)
	return s
}

// setBoth sets both clocks, as on one machine.
func (s *clockStack) setBoth(offset time.Duration) {
	s.wall.Set(offset)
	s.serverWall.Set(offset)
}

// restartProcess restarts the gateway, which forgets what it has measured.
func (s *clockStack) restartProcess() {
	s.options.Clock = &clock.Clock{Wall: s.wall.Now, Remote: s.options.Clock.Remote}
	s.restart()
}

func (s *clockStack) spec() consumer.Spec {
	of := spec(false)
	if s.isFIFO {
		of = s.fifoSpec()
	}
	of.Settings = s.settings
	return of
}

func (s *clockStack) queue() *consumer.Queue { return s.c.Queue(s.spec()) }

// sendOne sends a message, with a deduplication ID if the queue is a FIFO queue. It reports whether that was a duplicate.
func (s *clockStack) sendOne(body, id string) (duplicate bool) {
	s.t.Helper()
	q := s.queue()
	if !s.isFIFO {
		s.write(0, plain(body)...)
		return false
	}
	return s.sendTo(q, 0, message{body: body, group: "g", deduplication: id, private: true})[0].duplicate
}

// wantNow checks that a short poll gets the message.
func (s *clockStack) wantNow(body string, visibility time.Duration) consumer.Received {
	s.t.Helper()
	return s.wantOnly(body, s.receiveFor(s.queue(), 0, visibility))
}

// wantWithin checks that the message becomes visible in time.
func (s *clockStack) wantWithin(body string, d time.Duration) consumer.Received {
	s.t.Helper()
	return s.wantOnly(body, s.receive(s.queue(), d+10*time.Millisecond))
}

func (s *clockStack) wantOnly(body string, got []consumer.Received) consumer.Received {
	s.t.Helper()
	if !slices.Equal(bodies(got), []string{body}) {
		s.t.Fatalf("received %q, want %q", bodies(got), body)
	}
	return got[0]
}
