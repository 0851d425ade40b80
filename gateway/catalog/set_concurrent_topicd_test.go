package catalog_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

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
					_, err := c.Update(s.ctx(), "q", func(q catalog.Queue) (map[string]string, error) {
						testcheck.Sleep(time.Millisecond) // The other gateways read the same value.
						return attributes{"Policy": q.Attributes["Policy"] + "x"}, nil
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

// followPolicy keeps the Policy of the last record that sets one, as a gateway of release 0.19 does.
func (s *server) followPolicy() *atomic.Value {
	last := new(atomic.Value)
	s.control.Intercept(func(p topicd.Passing) topicd.Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		for _, m := range request.GetWriteRequest().GetMessages() {
			var record struct{ Set attributes }
			if json.Unmarshal(m.GetData(), &record) == nil && record.Set["Policy"] != "" {
				last.Store(record.Set["Policy"])
			}
		}
		return topicd.Fault{}
	})
	return last
}

func TestUpdateThatFailsAfterARaceIsUndone(t *testing.T) {
	inBubble(t, func(t *testing.T, s *server) {
		const speed = "YdbPartitionWriteSpeedBytes"
		c, _ := s.gateway(nil)
		other, _ := s.gateway(nil)
		s.createWith(c, "q", attributes{speed: "1048576"})
		lastPolicy := s.followPolicy()

		errTaken := errors.New("the label is taken")
		_, err := c.Update(s.ctx(), "q", func(q catalog.Queue) (map[string]string, error) {
			if q.Attributes["Policy"] != "" {
				return nil, errTaken
			}
			s.set(other, "q", "Policy", "deny")
			return attributes{"Policy": "allow", speed: "2097152"}, nil
		})
		q, _ := c.Cached("q")
		if got := s.describe(q.Topic).GetPartitionWriteSpeedBytesPerSecond(); !errors.Is(err, errTaken) || q.Attributes["Policy"] != "deny" || got != 1048576 {
			t.Errorf("Update returned %v, and left the attributes %v and the write speed %d", err, q.Attributes, got)
		}
		if last := lastPolicy.Load(); last != "deny" {
			t.Errorf("a gateway that applies every set record has the policy %q", last)
		}
	})
}
