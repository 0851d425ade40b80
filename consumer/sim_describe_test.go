package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// describeTries bounds the attempts of the simulation's own descriptions. They are a second apart.
const describeTries = 120

// describe returns the current partitions of a topic with their bounds, retrying after faults.
func (w *world) describe(path string) []ydb.Partition {
	return w.mustDescribe(ydb.DescribeRequest{Path: path, Stats: true}).Partitions
}

// identify binds a new queue to the topic that is at its path now.
func (w *world) identify(q *simQueue) {
	self := w.mustDescribe(ydb.DescribeRequest{Path: q.topic}).Topic.GetSelf()
	q.spec.TopicCreated = ydb.TopicID(self)
	q.identity = topicd.TopicIdentity{PlanStep: self.GetCreatedAt().GetPlanStep(), TxID: self.GetCreatedAt().GetTxId()}
}

func (w *world) mustDescribe(req ydb.DescribeRequest) *ydb.Description {
	for range describeTries {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		d, err := w.tryDescribe(ctx, req)
		cancel()
		if err == nil {
			return d
		}
		w.h.note("the simulation cannot describe a topic: %v", err)
		sleep(context.Background(), time.Second)
	}
	w.t.Fatalf("seed %d: %s cannot be described%s", w.seed, req.Path, w.h.timeline(&simMessage{}))
	return nil
}

// tryDescribe describes a topic once. The simulation makes every split itself, so it also recognizes a
// description that is complete but stale.
func (w *world) tryDescribe(ctx context.Context, req ydb.DescribeRequest) (*ydb.Description, error) {
	w.mu.Lock()
	want := w.partitions[req.Path]
	w.mu.Unlock()
	d, err := ydb.Describe(ctx, w.conn.Load().Topics(), req)
	if err != nil {
		return nil, err
	}
	if len(d.Partitions) < want {
		return nil, fmt.Errorf("the description of %s lists %d of %d partitions", req.Path, len(d.Partitions), want)
	}
	return d, nil
}

// split splits a partition, and records that the topic has two more.
func (w *world) split(path string, partition int64) error {
	if err := w.control.Split(path, partition); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.partitions[path] += 2
	return nil
}

// lineage holds the partitions of a topic, indexed by ID.
type lineage []ydb.Partition

// ancestors returns the partitions that a partition descends from. Partitions never merge.
func (l lineage) ancestors(id int64) []ydb.Partition {
	var list []ydb.Partition
	for parents := l[id].Parents; len(parents) > 0; parents = l[parents[0]].Parents {
		list = append(list, l[parents[0]])
	}
	return list
}

// onFrontier reports whether a partition has uncommitted messages and its ancestors have none.
func (l lineage) onFrontier(id int64, committed map[int64]int64) bool {
	uncommitted := func(p ydb.Partition) bool { return committed[p.ID] < p.End }
	return uncommitted(l[id]) && !slices.ContainsFunc(l.ancestors(id), uncommitted)
}
