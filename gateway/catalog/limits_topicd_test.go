package catalog_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/gateway/catalog"
	"sqsgate/topicd"
)

func TestLimits(t *testing.T) {
	s := newServer(t)
	s.createTopic("/local/theirs", consumer)
	c, _ := s.gateway(func(o *catalog.Options) {
		o.Limits = catalog.Limits{Queues: 4, PartitionsPerQueue: 6, Partitions: 9, NameDepth: 3}
	})
	create := func(name string, attributes ...string) error {
		of := map[string]string{}
		for i := 0; i < len(attributes); i += 2 {
			of[attributes[i]] = attributes[i+1]
		}
		_, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: name, Attributes: of})
		return err
	}
	want := func(err error, limit string) {
		t.Helper()
		var exceeded *catalog.LimitError
		switch {
		case limit == "" && err != nil:
			t.Error(err)
		case limit != "" && (!errors.As(err, &exceeded) || exceeded.Limit != limit):
			t.Errorf("error %v, want the limit of %s", err, limit)
		}
	}
	_, err := c.Get(s.ctx(), "theirs") // which the scan may find later
	want(err, "")
	const lowest, highest = "YdbMinActivePartitions", "YdbMaxActivePartitions"
	want(create("a/b/c/d"), "name_depth")
	want(create("a/b/c", highest, "6"), "")
	want(create("wide", highest, "7"), "partitions_per_queue")
	want(create("wide", lowest, "7", highest, "7"), "partitions_per_queue")
	want(create("wide", lowest, "5", highest, "6"), "")
	want(create("a/b/c", highest, "6"), "") // is there
	set := func(name, value string) error {
		_, err := c.SetAttributes(s.ctx(), "a/b/c", map[string]string{name: value})
		return err
	}
	want(set(highest, "7"), "partitions_per_queue")
	want(set(lowest, "4"), "partitions") // 4 + 5 + 1 of theirs
	want(set(lowest, "3"), "")
	want(create("more", highest, "6"), "partitions")
	want(set(lowest, "1"), "")

	// Only one of many concurrent requests fits.
	var made atomic.Int32
	var wg sync.WaitGroup
	for i := range 20 {
		wg.Go(func() {
			err := create(fmt.Sprint("q", i), highest, "6")
			if err == nil {
				made.Add(1)
			} else {
				want(err, "queues")
			}
		})
	}
	wg.Wait()
	if made.Load() != 1 || len(c.List("", "", 100)) != 4 {
		t.Errorf("%d more queues, all are %v", made.Load(), c.List("", "", 100))
	}
	// An external topic is adopted only while the number of queues is below the limit.
	s.createTopic("/local/late", consumer)
	_, err = c.Get(s.ctx(), "late")
	want(err, "queues")
	if _, err := c.Delete(s.ctx(), "wide"); err != nil {
		t.Fatal(err)
	}
	_, err = c.Get(s.ctx(), "late")
	want(err, "")
	// New limits apply immediately.
	want(create("five", highest, "6"), "queues")
	c.SetLimits(catalog.Limits{Queues: 5, PartitionsPerQueue: 7, Partitions: -1, NameDepth: 1})
	want(create("a/five"), "name_depth")
	want(create("five", highest, "8"), "partitions_per_queue")
	want(create("five", lowest, "7", highest, "7"), "")
	want(create("six", highest, "7"), "queues")
}

// A request keeps its reservation while it alters its topic, and may then fail.
func TestRequestWaitsForTheReservationsInItsWay(t *testing.T) {
	const lowest = "YdbMinActivePartitions"
	inBubble(t, func(t *testing.T, s *server) {
		c, _ := s.gateway(func(o *catalog.Options) { o.Limits = catalog.Limits{Partitions: 2} })
		s.create(c, "first")
		altering := make(chan struct{})
		signal := sync.OnceFunc(func() { close(altering) })
		s.control.Intercept(func(p topicd.Passing) topicd.Fault {
			if p.Method != "AlterTopic" || p.Path != "/local/first" {
				return topicd.Fault{}
			}
			signal()
			return topicd.Fault{Delay: 200 * time.Millisecond, Status: Ydb.StatusIds_BAD_REQUEST}
		})
		raised := make(chan error)
		go func() {
			_, err := c.SetAttributes(s.ctx(), "first", map[string]string{lowest: "2"})
			raised <- err
		}()
		<-altering
		if _, _, err := c.Create(s.ctx(), catalog.CreateRequest{Name: "second"}); err != nil {
			t.Errorf("creating the second of two partitions: %v", err)
		}
		if err := <-raised; !errors.Is(err, catalog.ErrRejected) {
			t.Errorf("raising the partitions: %v, want a rejection", err)
		}
	})
}
