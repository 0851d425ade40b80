package consumer

import (
	"context"
	"sync"

	"sqsgate/consumer/journal"
)

// maxOpenings is how many partitions of a queue are opened concurrently. Opening one takes several
// sessions, and memory for the journal replay.
const maxOpenings = 32

// opening is one of the maxOpenings slots.
type opening struct {
	slots <-chan struct{}
	scan  *journal.Scan
	once  sync.Once
}

// enter waits for a slot. The partition joins the journal scan first, so that the partitions being
// opened collect its records too.
func (o *owner) enter(ctx context.Context) (*opening, error) {
	p := &opening{slots: o.session.openings, scan: o.session.scans.of(o.partition % o.client.journalPartitions)}
	p.scan.Join(o.client.journalKey(o.partition))
	select {
	case o.session.openings <- struct{}{}:
		return p, nil
	case <-ctx.Done():
		p.scan.Leave(o.client.journalKey(o.partition))
		return nil, ctx.Err()
	}
}

// leave frees the slot when the partition is open or waits for another one to open. It is idempotent.
func (p *opening) leave() { p.once.Do(func() { <-p.slots }) }

// scans holds the scans of a queue's journal, by journal partition.
type scans struct {
	client *topicClient
	mu     sync.Mutex
	by     map[int64]*journal.Scan
}

func (s *scans) of(partition int64) *journal.Scan {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.by == nil {
		s.by = make(map[int64]*journal.Scan)
	}
	if s.by[partition] == nil {
		s.by[partition] = journal.NewScan(s.client.topics, s.client.journalTopic, partition)
	}
	return s.by[partition]
}
