package catalog_test

import (
	"context"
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
	testcheck.Eventually(s.t, 2*heldFor, "a message is held", held.Load)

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
		s.createTopic("/local/t", consumer)
		q := s.lookUp(c, "t")
		s.setAvailability(q.Topic, time.Second)
		testcheck.Elapse(10 * time.Minute)

		isDescription := func(p topicd.Passing) bool { return p.Path == q.Topic && p.Direction != topicd.FromClient }
		check := func() error {
			c.CheckRetention(s.ctx(), q.Name)
			return nil
		}
		err := s.whileHeld(isDescription, check, func() { s.set(c, q.Name, unread, "720000") })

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

// A gateway that stalls in a creation must not add a consumer for good after another one has completed and deleted the entry.
func TestCreationThatADeletionOvertakesLeavesNoConsumer(t *testing.T) {
	const topic = "/local/q"
	isAlter := func(p topicd.Passing) bool { return p.Method == "AlterTopic" && p.Path == topic }

	for _, name := range []string{"q@late", snsentry.Topic("late")} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *server) {
				stalled, _ := s.gateway(nil)
				other, _ := s.gateway(nil)
				s.createWith(other, "q", nil)

				err := s.whileHeld(isAlter, func() error { return createEntry(s.ctx(), stalled, name, "q") }, func() {
					testcheck.Must(t, createEntry(s.ctx(), other, name, "q"))
					testcheck.Must(t, deleteEntry(s.ctx(), other, name))
				})

				if !errors.Is(err, catalog.ErrNotFound) {
					t.Errorf("got %v, want ErrNotFound", err)
				}
				s.wantConsumers(topic, 1)
			})
		})
	}
}

// The late consumer keeps the topic when the last queue is deleted, so the topic must go with that consumer.
func TestOwnTopicGoesWithALateConsumer(t *testing.T) {
	isAlter := func(p topicd.Passing) bool { return p.Method == "AlterTopic" && p.Path == "/local/q" }

	for _, name := range []string{"q@late", snsentry.Topic("late")} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *server) {
				stalled, _ := s.gateway(nil)
				other, _ := s.gateway(nil)
				q := s.createWith(other, "q", nil)

				// The next record after the late AlterTopic call is the one that would complete the creation.
				var deleted atomic.Bool
				create := func() error {
					return s.whileHeld(isAlter, func() error { return createEntry(s.ctx(), stalled, name, "q") }, func() {
						testcheck.Must(t, createEntry(s.ctx(), other, name, "q"))
						testcheck.Must(t, deleteEntry(s.ctx(), other, name))
						deleted.Store(true)
					})
				}
				isBind := func(p topicd.Passing) bool { return deleted.Load() && isRecord(p) }
				err := s.whileHeld(isBind, create, func() { testcheck.Must(t, deleteEntry(s.ctx(), other, "q")) })

				if !errors.Is(err, catalog.ErrNotFound) {
					t.Errorf("got %v, want ErrNotFound", err)
				}
				if s.describe(q.Topic) != nil {
					t.Errorf("%s has outlived its users", q.Topic)
				}
			})
		})
	}
}

// The late AlterTopic call succeeds if the consumer exists, so its success does not show who has added that.
func TestOvertakenCreationKeepsTheConsumerOfAnotherApplication(t *testing.T) {
	const topic, name = "/local/t", "t@app"
	isAlter := func(p topicd.Passing) bool { return p.Method == "AlterTopic" && p.Path == topic }

	inBubble(t, func(t *testing.T, s *server) {
		stalled, _ := s.gateway(nil)
		other, _ := s.gateway(nil)
		s.createTopic(topic)

		err := s.whileHeld(isAlter, func() error { return createEntry(s.ctx(), stalled, name, "") }, func() {
			s.createWith(other, name, attributes{"MessageRetentionPeriod": "3600"})
			testcheck.Must(t, deleteEntry(s.ctx(), other, name))
			s.addConsumer(topic, "app")
		})

		if !errors.Is(err, catalog.ErrNotFound) {
			t.Errorf("got %v, want ErrNotFound", err)
		}
		s.wantConsumers(topic, 1)
	})
}

func TestNewQueueAwaitsTheDropThatALateConsumerCauses(t *testing.T) {
	isAlter := func(p topicd.Passing) bool { return p.Method == "AlterTopic" && p.Path == "/local/q" }

	for _, name := range []string{"q@late", snsentry.Topic("late")} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *server) {
				stalled, _ := s.gateway(nil)
				other, _ := s.gateway(nil)
				s.createWith(other, "q", nil)

				// The creation stalls before its AlterTopic call, its bind record and its DropTopic call.
				var steps atomic.Int32
				await := func(step int32) {
					testcheck.Eventually(t, 2*heldFor, "a message is held", func() bool { return steps.Load() == step })
				}
				var deleted atomic.Bool
				defer s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
					isDrop := p.Method == "DropTopic" && p.Path == "/local/q"
					for step, matches := range []bool{isAlter(p), deleted.Load() && isRecord(p), isDrop} {
						if matches && steps.CompareAndSwap(int32(step), int32(step+1)) {
							f.Delay = heldFor
						}
					}
					return f
				})()

				var creating sync.WaitGroup
				creating.Go(func() { _ = createEntry(s.ctx(), stalled, name, "q") }) // It is overtaken.
				await(1)
				testcheck.Must(t, createEntry(s.ctx(), other, name, "q"))
				testcheck.Must(t, deleteEntry(s.ctx(), other, name))
				deleted.Store(true)
				await(2)
				testcheck.Must(t, deleteEntry(s.ctx(), other, "q"))
				await(3)
				q := s.createWith(other, "q", nil)
				creating.Wait()

				s.wantIntact(q)
			})
		})
	}
}

// A gateway can stop at any time, so it must not add a consumer that it would have to remove again.
func TestResumedCreationOfADeletedEntryAddsNoConsumer(t *testing.T) {
	const topic = "/local/q"
	name := snsentry.Topic("late")

	inBubble(t, func(t *testing.T, s *server) {
		stalled, _ := s.gateway(nil)
		other, _ := s.gateway(nil)
		s.createWith(other, "q", nil)

		isResumed := func(p topicd.Passing) bool {
			return p.Method == "DescribeTopic" && p.Path == topic && len(stalled.Sharing("q")) > 1
		}
		var altered atomic.Bool
		err := s.whileHeld(isResumed, func() error { return createEntry(s.ctx(), stalled, name, "q") }, func() {
			testcheck.Must(t, createEntry(s.ctx(), other, name, "q"))
			testcheck.Must(t, deleteEntry(s.ctx(), other, name))
			t.Cleanup(s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
				altered.CompareAndSwap(false, p.Method == "AlterTopic")
				return f
			}))
		})

		if !errors.Is(err, catalog.ErrNotFound) || altered.Load() {
			t.Errorf("got %v, and the topic was altered: %v; want ErrNotFound and no change", err, altered.Load())
		}
	})
}

// createEntry creates a queue, or an SNS topic on the topic of the queue source.
func createEntry(ctx context.Context, c *catalog.Catalog, name, source string) (err error) {
	if snsentry.Is(name) {
		_, _, err = c.SNS().Create(ctx, catalog.CreateRequest{Name: name}, source)
	} else {
		_, _, err = c.Create(ctx, catalog.CreateRequest{Name: name})
	}
	return err
}

func deleteEntry(ctx context.Context, c *catalog.Catalog, name string) (err error) {
	if snsentry.Is(name) {
		return c.SNS().Delete(ctx, name)
	}
	_, err = c.Delete(ctx, name)
	return err
}
