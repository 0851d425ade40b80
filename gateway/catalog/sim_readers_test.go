package catalog_test

import (
	"context"
	"slices"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

const (
	simReader = "ledger"
	// stallsEnd is when no stalled gateway acts on an earlier description any more. YDB has no preconditions, so such a
	// late change could hit any consumer.
	stallsEnd = 20 * time.Second
)

// simReaders uses a topic on which the consumer of a queue is dropped behind the gateways' backs, and a reader then adds
// one of that name. No gateway may take that consumer for the queue's, alter it or drop it.
type simReaders struct {
	simContest

	isForeign bool
}

func (r *simReaders) queue() string { return r.name + "@" + simReader }

func (r *simReaders) run() {
	if r.isForeign {
		r.createForeign(plainTopic(r.topic, "app"))
	} else {
		r.repeat("create", r.name, r.create)
	}

	for r.w.calm() {
		isFound := r.w.roll(2) == 0
		if isFound {
			r.addConsumer(nil)
		}
		r.repeat("create", r.queue(), r.create)
		testcheck.Sleep(stallsEnd)

		if r.w.roll(4) == 0 {
			r.deleteIntact(isFound)
		} else {
			r.replaceConsumer(isFound)
		}
		testcheck.Sleep(stallsEnd)
		r.dropConsumer()
	}

	r.deleteAndAwait(r.name)
	r.w.drop(r.topic)
}

func (r *simReaders) deleteIntact(isFound bool) {
	r.deleteAndAwait(r.queue())
	if stays := r.consumer() != nil; stays != isFound {
		r.w.t.Errorf("the consumer of %s stays: %t, and was added in YDB: %t", r.queue(), stays, isFound)
	}
}

func (r *simReaders) replaceConsumer(isFound bool) {
	r.dropConsumer()
	if isFound || r.w.roll(2) == 0 { // A gateway may be about to mark a consumer that it has not added.
		testcheck.Sleep(stallsEnd)
	}
	r.addConsumer(ydb.ReaderMark())
	r.w.readers.Store(r.topic, true)
	defer r.w.readers.Delete(r.topic)
	if r.w.observer.Has(r.queue()) {
		r.w.hits.Add("reader under the name of a queue", 1)
	}

	for range r.w.roll(5) {
		r.useQueue()
		testcheck.Sleep(time.Duration(r.w.roll(3000)) * time.Millisecond)
	}
	r.deleteAndAwait(r.queue())
	if c := r.consumer(); !ydb.AddedByReader(c) {
		r.w.t.Errorf("%s has the consumer %v, want the reader's", r.topic, c)
	}
}

// useQueue makes a random call for the queue whose name a reader's consumer has.
func (r *simReaders) useQueue() {
	switch r.w.roll(4) {
	case 0:
		if r.once("create", r.queue(), r.create) == nil {
			r.w.t.Errorf("%s was created on a reader's consumer", r.queue())
		}
	case 1:
		check := func(ctx context.Context, at *catalog.Catalog, name string) error {
			_, err := at.Check(ctx, name)
			return err
		}
		if r.once("check", r.queue(), check) == nil {
			r.w.t.Errorf("%s takes a reader's consumer for its own", r.queue())
		}
	case 2:
		at, _ := r.w.any().now()
		if q, listed := at.Cached(r.queue()); listed && !at.IsReplacedBy(&q)(r.consumer()) {
			r.w.t.Errorf("%s would be loaded with a reader's consumer", r.queue())
		}
	default:
		if at, life := r.w.any().now(); at.Has(r.queue()) {
			at.CheckRetention(life, r.queue())
		}
	}
}

func (r *simReaders) consumer() *Ydb_Topic.Consumer {
	t, err := ydb.DescribeSettings(r.w.ctx(), r.w.topics, r.topic)
	if err != nil {
		r.w.t.Error(err)
	}
	return ydb.ConsumerOf(t, simReader)
}

func (r *simReaders) addConsumer(marks map[string]string) {
	r.alter(&Ydb_Topic.AlterTopicRequest{AddConsumers: []*Ydb_Topic.Consumer{{Name: simReader, Attributes: marks}}})
}

func (r *simReaders) dropConsumer() {
	if r.consumer() != nil {
		r.alter(&Ydb_Topic.AlterTopicRequest{DropConsumers: []string{simReader}})
	}
}

func (r *simReaders) alter(req *Ydb_Topic.AlterTopicRequest) {
	req.Path = r.topic
	r.w.note("the application alters its consumer: %v", req)
	if _, err := ydb.AlterTopic(r.w.ctx(), r.w.topics, req); err != nil {
		r.w.t.Error(err)
	}
}

// checkSparesReader reports a gateway's request that changes or drops a reader's consumer.
func (g *simGateway) checkSparesReader(req *Ydb_Topic.AlterTopicRequest) {
	_, hasReader := g.w.readers.Load(req.GetPath())
	isReader := func(c *Ydb_Topic.AlterConsumer) bool { return c.GetName() == simReader }
	drops := slices.Contains(req.GetDropConsumers(), simReader)
	alters := slices.ContainsFunc(req.GetAlterConsumers(), isReader)
	if hasReader && (drops || alters) {
		g.w.t.Errorf("%s changes a reader's consumer: %v", g.name, req)
	}
}
