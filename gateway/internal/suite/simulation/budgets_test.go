package simulation_test

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const (
	// simDeliveryBytes is so small that a blocked subscription's backlog does not fit into the cache.
	simDeliveryBytes = 4 << 20
	// simPartitions is how many partitions a topic has after its split.
	simPartitions = 3
	// simReaders bounds a gateway's read sessions of an SNS topic, however many subscriptions lag: the consumer's
	// session, and in each partition the head, the catch-up reader and a search for deduplication IDs or the end.
	simReaders = 1 + 3*simPartitions
	// simLanes bounds a gateway's write sessions of a subscribed queue: two for each pair of a source
	// partition and an active target partition, and each source partition's lane of the default group.
	simLanes = simPartitions * (2*(simPartitions-1) + 1)
)

// watchBudgets checks the memory and the streams of every gateway's deliveries until ctx ends.
func (w *simulation) watchBudgets(ctx context.Context) {
	readers, lanes := make(map[string]int), make(map[string]int)
	for _, t := range w.topics {
		readers[t.Entry.Topic] = simReaders
		for _, s := range []*audited{t.filtered, t.picky, t.blocked, t.expiring} {
			lanes["/local/"+s.queue] = simLanes
		}
	}
	for teststack.Sleep(ctx, 250*time.Millisecond) {
		w.mu.Lock()
		all := w.All
		w.mu.Unlock()
		for _, m := range all {
			if used := m.SNS().DeliveryBytes(); used > simDeliveryBytes {
				w.T.Errorf("the deliveries of %s hold %d bytes%s", m.Name, used, w.h.story())
				return
			}
			for method, limits := range map[string]map[string]int{"StreamRead": readers, "StreamWrite": lanes} {
				for path, n := range m.YDBLink.Sessions(method) {
					if limit, ok := limits[path]; ok && n > limit {
						w.T.Errorf("%s has %d %s sessions of %s%s", m.Name, n, method, path, w.h.story())
						return
					}
				}
			}
		}
	}
}

// checkMemoryFreed checks that finished deliveries hold no memory, also in gateways that have lost their topics.
func (w *simulation) checkMemoryFreed() {
	for _, m := range w.All {
		if used := m.SNS().DeliveryBytes(); used > 0 {
			w.T.Errorf("the deliveries of %s hold %d bytes in the end", m.Name, used)
		}
	}
}

// commitLog records the commit requests that reach the topic server.
type commitLog struct {
	mu         sync.Mutex
	partitions map[partitionSession]int64
	commits    []commitRequest // in the order of their arrival
}

type partitionSession struct {
	stream uint64
	id     int64
}

type commitRequest struct {
	path           string
	partition, end int64
	at             time.Time
}

// observe is an interceptor that injects no fault.
func (l *commitLog) observe(p topicd.Passing) topicd.Fault {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch m := p.Message.(type) {
	case *Ydb_Topic.StreamReadMessage_FromServer:
		if s := m.GetStartPartitionSessionRequest().GetPartitionSession(); s != nil {
			l.partitions[partitionSession{p.Stream, s.GetPartitionSessionId()}] = s.GetPartitionId()
		}
	case *Ydb_Topic.StreamReadMessage_FromClient:
		for _, c := range m.GetCommitOffsetRequest().GetCommitOffsets() {
			for _, offsets := range c.GetOffsets() {
				partition := l.partitions[partitionSession{p.Stream, c.GetPartitionSessionId()}]
				l.commits = append(l.commits, commitRequest{p.Path, partition, offsets.GetEnd(), time.Now()})
			}
		}
	}
	return topicd.Fault{}
}

// partitionOf returns the partition of a partition session.
func (l *commitLog) partitionOf(stream uint64, id int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.partitions[partitionSession{stream, id}]
}

// passed returns when an offset was first committed.
func (l *commitLog) passed(path string, partition, offset int64) (at time.Time, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.commits, func(c commitRequest) bool { return c.partition == partition && c.end > offset && c.path == path })
	if i < 0 {
		return time.Time{}, false
	}
	return l.commits[i].at, true
}
