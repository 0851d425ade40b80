package catalog_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

func onPolicy(set attributes) catalog.Edit {
	return catalog.Edit{Set: set, DependsOn: []string{"Policy"}}
}

func TestConcurrentUpdatesLoseNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		const gateways, rounds = 3, 10
		first, _ := s.gateway(nil)
		s.createWith(first, "q", nil)

		var updating sync.WaitGroup
		for g := range gateways {
			c, _ := s.gateway(func(o *catalog.Options) { o.SnapshotAfter = 5 })
			updating.Go(func() {
				for round := range rounds {
					_, err := c.Update(s.ctx(), "q", func(q catalog.Queue) (catalog.Edit, error) {
						testcheck.Sleep(time.Millisecond) // The other gateways read the same value.
						return onPolicy(attributes{"Policy": q.Attributes["Policy"] + "x"}), nil
					})
					_, tagErr := c.SetTags(s.ctx(), "q", attributes{fmt.Sprint(g, "/", round): ""}, nil)
					if err := errors.Join(err, tagErr); err != nil {
						t.Error(err)
					}
				}
			})
		}
		updating.Wait()

		late, _ := s.gateway(nil)
		q, err := late.Get(s.ctx(), "q")
		if err != nil || len(q.Attributes["Policy"]) != gateways*rounds || len(q.Tags) != gateways*rounds {
			t.Errorf("Get returned %v, the policy %q and %d tags, want %d changes of each", err, q.Attributes["Policy"], len(q.Tags), gateways*rounds)
		}
	})
}

func TestUpdateThatFailsAfterARaceIsUndone(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		const speed = "YdbPartitionWriteSpeedBytes"
		c, _ := s.gateway(nil)
		other, _ := s.gateway(nil)
		s.createWith(c, "q", attributes{speed: "1048576"})

		errTaken := errors.New("the label is taken")
		_, err := c.Update(s.ctx(), "q", func(q catalog.Queue) (catalog.Edit, error) {
			if q.Attributes["Policy"] != "" {
				return catalog.Edit{}, errTaken
			}
			s.set(other, "q", "Policy", "deny")
			return onPolicy(attributes{"Policy": "allow", speed: "2097152"}), nil
		})
		q, _ := c.Cached("q")
		if got := s.describe(q.Topic).GetPartitionWriteSpeedBytesPerSecond(); !errors.Is(err, errTaken) || q.Attributes["Policy"] != "deny" || got != 1048576 {
			t.Errorf("Update returned %v, and left the attributes %v and the write speed %d", err, q.Attributes, got)
		}
	})
}

func TestUpdateIsRepeatedOnlyForWhatItDependsOn(t *testing.T) {
	for name, test := range map[string]struct {
		edit             catalog.Edit
		attribute, value string // the concurrent change
		attempts         int
	}{
		"no dependency":     {catalog.Edit{Set: attributes{"Policy": "new"}}, "Policy", "other", 1},
		"another attribute": {onPolicy(attributes{"Policy": "new"}), "VisibilityTimeout", "7", 1},
		"the same value":    {onPolicy(attributes{"Policy": "new"}), "Policy", "old", 1},
		"another value":     {onPolicy(attributes{"Policy": "new"}), "Policy", "other", 2},
		"a removal":         {onPolicy(attributes{"Policy": "new"}), "Policy", "", 2},
		"a raised maximum":  {catalog.Edit{Set: attributes{"Policy": "new", "YdbMinActivePartitions": "3"}}, "YdbMaxActivePartitions", "9", 2},
	} {
		inBubble(t, func(t *testing.T, s *server) {
			c, _ := s.gateway(nil)
			other, _ := s.gateway(nil)
			s.createWith(c, "q", attributes{"Policy": "old", "YdbMaxActivePartitions": "2"})

			attempts := 0
			q, err := c.Update(s.ctx(), "q", func(catalog.Queue) (catalog.Edit, error) {
				attempts++
				s.set(other, "q", test.attribute, test.value)
				return test.edit, nil
			})
			if err != nil || attempts != test.attempts || q.Attributes["Policy"] != "new" {
				t.Errorf("%s: Update returned %v and %v after %d attempts, want %d", name, q.Attributes, err, attempts, test.attempts)
			}
		})
	}
}

func TestVoidRecordIsUndoneAfterItsRequestHasEnded(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		other, _ := s.gateway(nil)
		q := s.createWith(c, "q", attributes{unread: "60"})
		before := ydb.KeptUnread(s.describe(q.Topic), consumer)

		ctx, cancel := context.WithCancel(s.ctx())
		defer cancel()
		_, err := c.Update(ctx, "q", func(q catalog.Queue) (catalog.Edit, error) {
			if q.Attributes["Policy"] == "" {
				s.set(other, "q", "Policy", "deny")
				s.control.Intercept(func(p topicd.Passing) topicd.Fault {
					if isRecord(p) {
						cancel()
					}
					return topicd.Fault{}
				})
			}
			return onPolicy(attributes{"Policy": "allow", unread: "1209600"}), nil
		})

		testcheck.Sleep(time.Second)
		q, _ = c.Cached("q")
		kept := ydb.KeptUnread(s.describe(q.Topic), consumer)
		if !errors.Is(err, catalog.ErrUnavailable) || q.Attributes["Policy"] != "deny" || q.Attributes[unread] != "60" || kept != before {
			t.Errorf("Update returned %v, and left the attributes %v and a topic that keeps messages for %v", err, q.Attributes, kept)
		}
	})
}

func TestConditionalUpdateSetsTheRetention(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, "q", nil)

		q, err := c.Update(s.ctx(), "q", func(catalog.Queue) (catalog.Edit, error) {
			return onPolicy(attributes{"Policy": "allow", unread: "60"}), nil
		})
		if err != nil || q.Attributes["Policy"] != "allow" || q.Attributes[unread] != "60" {
			t.Errorf("Update returned %v and %v", q.Attributes, err)
		}
	})
}

func TestConditionalUpdateEndsSoonAfterItsDeadline(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(nil)
		s.createWith(c, "q", nil)
		defer s.control.Intercept(func(p topicd.Passing) (f topicd.Fault) {
			if isRecord(p) {
				f.Delay = time.Minute
			}
			return f
		})()

		ctx, cancel := context.WithTimeout(s.ctx(), time.Second)
		defer cancel()
		start := time.Now()
		_, err := c.Update(ctx, "q", func(catalog.Queue) (catalog.Edit, error) { return onPolicy(attributes{"Policy": "allow"}), nil })
		if took := time.Since(start); !errors.Is(err, catalog.ErrUnavailable) || took != 6*time.Second {
			t.Errorf("Update returned %v after %v", err, took)
		}
	})
}

func TestConcurrentTagsStayWithinTheLimit(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		tags := func(prefix string, n int) attributes {
			all := attributes{}
			for i := range n {
				all[fmt.Sprint(prefix, i)] = "v"
			}
			return all
		}
		c, _ := s.gateway(nil)
		other, _ := s.gateway(nil)
		s.createWith(c, "q", nil)

		err := s.whileHeld(isRecord, func() error {
			_, err := c.SetTags(s.ctx(), "q", tags("late", 1), nil)
			return err
		}, func() {
			_, err := other.SetTags(s.ctx(), "q", tags("first", api.MaxTags), nil)
			testcheck.Must(t, err)
		})
		if q, _ := c.Cached("q"); !errors.Is(err, api.ErrTooManyTags) || !maps.Equal(q.Tags, tags("first", api.MaxTags)) {
			t.Errorf("SetTags returned %v, and left the tags %v", err, q.Tags)
		}

		// A queue that is above the limit can still lose tags.
		_, _, err = c.Create(s.ctx(), catalog.CreateRequest{Name: "over", Tags: tags("k", 60)})
		testcheck.Must(t, err)
		if q, err := c.SetTags(s.ctx(), "over", nil, []string{"k0"}); err != nil || len(q.Tags) != 59 {
			t.Errorf("removing a tag returned %v, and left %d tags", err, len(q.Tags))
		}
	})
}
