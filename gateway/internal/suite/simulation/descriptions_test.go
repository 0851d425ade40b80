package simulation_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"sqsgate/internal/testing/teststack"
	"sqsgate/internal/ydb"
	"sqsgate/topicd"
)

// simDescribeGap is how long a fault separates the two calls of a description.
const simDescribeGap = time.Second

// descriptionFaults make the descriptions of queues and SNS topics fail, or show an incomplete or outdated state.
func (w *simulation) descriptionFaults() []simFault {
	// Each fault may last for more calls than one ydb.Describe makes.
	inject := func(fault func(path string, count int) (release func())) func(func(int)) {
		return func(func(int)) {
			path := w.describedPath()
			count := 1 + w.faults.IntN(10)
			w.later(20*time.Second, fmt.Sprintf("it affects %d descriptions of %s", count, path), fault(path, count))
			w.control.KillSessions(path) // the owner describes the topic when it reopens its session
		}
	}
	incomplete := func(path string, count int) func() {
		return w.control.IncompleteDescriptions(path, w.faults.Int64N(3), count)
	}
	list := []simFault{
		{"IncompleteDescriptions", inject(incomplete)},
		{"FailLookups", inject(w.control.FailLookups)},
		{"split during a description", w.splitDuringDescription},
	}
	if w.profile == topicd.ProfileMain { // stable releases never return a stale description
		list = append(list, simFault{"StaleDescriptions", inject(w.control.StaleDescriptions)})
	}
	return list
}

// describedPath chooses the topic of a queue or of an SNS topic.
func (w *simulation) describedPath() string {
	paths := w.paths[[]string{"queue", "queue", "SNS topic"}[w.faults.IntN(3)]]
	return paths[w.faults.IntN(len(paths))]
}

// splitDuringDescription splits a partition of a queue after a gateway's DescribeTopic and before the
// DescribeConsumer that follows it.
func (w *simulation) splitDuringDescription(hit func(int)) {
	q := w.queues[w.faults.IntN(len(w.queues))]
	arrived := make(chan struct{})
	var first sync.Once
	remove := w.control.Intercept(func(p topicd.Passing) (fault topicd.Fault) {
		if p.Method == "DescribeConsumer" && p.Direction == topicd.FromClient && p.Path == q.path() {
			first.Do(func() {
				fault.Delay = simDescribeGap
				close(arrived)
			})
		}
		return fault
	})
	defer remove()
	w.control.KillSessions(q.path())
	select {
	case <-arrived:
	case <-time.After(5 * time.Second):
		return
	}
	teststack.Sleep(context.Background(), simDescribeGap-time.Millisecond)
	const maxPartitions = 20 // more partitions than the queue can have
	for partition := range int64(maxPartitions) {
		if w.control.Split(q.path(), partition) == nil {
			w.h.note("partition %d of %s is split during a description", partition, q.name)
			hit(1)
			return
		}
	}
}

// describe returns a complete description of a topic.
func (w *simulation) describe(path string) *ydb.Description {
	return w.describeWith(ydb.DescribeRequest{Path: path})
}

// describeWith must be called only after the faults have been repaired, because it cannot recognize a stale
// description.
func (w *simulation) describeWith(req ydb.DescribeRequest) (d *ydb.Description) {
	w.persist(func(ctx context.Context) (err error) {
		d, err = ydb.Describe(ctx, w.All[0].Conn.Topics(), req)
		return err
	})
	return d
}
