package catalog_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	snsentry "sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

const (
	heldFor    = time.Second
	keptMargin = time.Hour // how long a topic keeps messages beyond MessageRetentionPeriod
	writeSpeed = "YdbPartitionWriteSpeedBytes"
)

func isRecord(p topicd.Passing) bool {
	write, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
	return write.GetWriteRequest() != nil
}

// whileHeld runs the request, and returns its error. It delays the first message that matches, and calls meanwhile during that delay.
func (s *server) whileHeld(matches func(topicd.Passing) bool, request func() error, meanwhile func()) error {
	s.t.Helper()
	var held atomic.Bool
	defer s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
		if matches(p) && !held.Swap(true) {
			f.Delay = heldFor
		}
		return f
	})()

	var err error
	var running sync.WaitGroup
	running.Go(func() { err = request() })
	testcheck.Eventually(s.t, heldFor, "a message is held", held.Load)

	meanwhile()
	running.Wait()
	return err
}

// setting returns a request that sets an attribute of the queue q.
func (s *server) setting(c *catalog.Catalog, attribute, value string) func() error {
	return func() error {
		_, err := c.SetAttributes(s.ctx(), "q", attributes{attribute: value})
		return err
	}
}

// A gateway that crashes between the two steps must leave the longer retention.
func TestRetentionIsRaisedBeforeItsRecordAndLoweredAfterIt(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)
		wantLonger := func() { s.wantKept(q, 200*time.Hour+keptMargin) }

		testcheck.Must(t, s.whileHeld(isRecord, s.setting(c, unread, "720000"), wantLonger))
		testcheck.Must(t, s.whileHeld(isRecord, s.setting(c, unread, "180000"), wantLonger))
		s.wantKept(q, 50*time.Hour+keptMargin)
	}, topicd.ProfileNewest)
}

func TestUpdateWaitsForTheUpdateInFlight(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, "q", nil)
		isAlter := func(p topicd.Passing) bool { return p.Method == "AlterTopic" }

		var seen string
		err := s.whileHeld(isAlter, s.setting(c, writeSpeed, "2097152"), func() {
			_, err := c.Update(s.ctx(), "q", func(q catalog.Queue) (catalog.Edit, error) {
				seen = q.Attributes[writeSpeed]
				return catalog.Edit{}, nil
			})
			testcheck.Must(t, err)
		})

		if err != nil || seen != "2097152" {
			t.Errorf("the first update returned %v, and the second saw the write speed %q; want no error and 2097152", err, seen)
		}
	})
}

// The other gateway lowers the retention that the first one has just raised.
func TestRetentionFollowsTheLastRecordOfTwoGateways(t *testing.T) {
	withAndWithoutAvailability(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		other, _ := s.gateway(nil)
		q := s.createWith(c, "q", nil)

		err := s.whileHeld(isRecord, s.setting(c, unread, "720000"), func() { s.set(other, "q", unread, "180000") })
		testcheck.Must(t, err)

		if got := s.lookUp(c, "q").Attributes[unread]; got != "720000" {
			t.Errorf("%s is %s, want 720000", unread, got)
		}
		s.wantKept(q, 200*time.Hour+keptMargin)
	})
}

func TestRepairSparesAPeriodThatWasRaisedDuringItsCheck(t *testing.T) {
	onProfiles(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createTopic("/local/t", "named")
		q := s.lookUp(c, "t@named")
		testcheck.Elapse(time.Minute)

		isDescription := func(p topicd.Passing) bool { return p.Path == q.Topic && p.Direction != topicd.FromClient }
		receive := func() error {
			c.NoteReceive(&q)
			testcheck.Sleep(2 * heldFor) // The repair runs in the background.
			return nil
		}
		err := s.whileHeld(isDescription, receive, func() { s.set(c, q.Name, unread, "720000") })

		testcheck.Must(t, err)
		s.wantKept(q, 200*time.Hour+keptMargin)
	}, topicd.ProfileNewest)
}

func TestSNSTopicDoesNotJoinASourceThatWasReplacedDuringItsCreation(t *testing.T) {
	const source = "/local/source"
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, "q", nil)
		s.createTopic(source)

		create := func() error {
			_, _, err := c.SNS().Create(s.ctx(), catalog.CreateRequest{Name: snsentry.Topic("t")}, "source")
			return err
		}
		err := s.whileHeld(isRecord, create, func() {
			s.dropTopic(source)
			s.createTopic(source)
		})

		if !errors.Is(err, catalog.ErrRejected) {
			t.Errorf("got %v, want ErrRejected", err)
		}
		s.wantConsumers(source, 0)
	})
}
