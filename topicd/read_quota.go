package topicd

import (
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// maxWaitingReads bounds the queue of one read quota, because reads stay in it after their sessions have ended.
const maxWaitingReads = 10_000

// readQuota limits the reads of one consumer of a partition to twice the write speed. A read is charged after it has
// run, so all waiting reads are admitted together once the debt is paid. A nil readQuota admits every read.
// Source: ydb/core/persqueue/pqtablet/quota/read_quoter.cpp, ProcessPerConsumerQuotaQueue.
type readQuota struct {
	topic  *topic
	bucket quota

	mu      sync.Mutex
	waiting []*clusterRead // a timer for admit is set unless this is empty
}

// readQuotaOf returns the quota of a consumer, or nil if the profile does not limit reads. All readers without a
// consumer share one quota.
func (p *partition) readQuotaOf(consumer string) *readQuota {
	if !p.topic.srv.rules.readQuotaOfWrite {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	q := p.readQuota[consumer]
	if q == nil {
		q = &readQuota{topic: p.topic}
		p.readQuota[consumer] = q
	}
	return q
}

// charge takes n bytes, and returns how long it would have taken to pay the debt before that.
func (q *readQuota) charge(n int64) time.Duration {
	if q == nil {
		return 0
	}
	cfg := q.topic.config.Load()
	return q.bucket.take(time.Now(), n, saturatingAdd(cfg.WriteSpeed, cfg.WriteSpeed), saturatingAdd(cfg.WriteBurst, cfg.WriteBurst))
}

// enqueue returns false if the caller may run the read now. Otherwise the quota runs it later, and posts it to its
// session.
func (q *readQuota) enqueue(r *clusterRead) (queued bool, err error) {
	if q == nil {
		return false, nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= maxWaitingReads {
		return false, statusf(Ydb.StatusIds_OVERLOADED, "%d reads already wait for the quota of partition %d", len(q.waiting), r.ps.part.id)
	}
	if len(q.waiting) == 0 && !q.awaitDebt() {
		return false, nil
	}
	q.waiting = append(q.waiting, r)
	return true, nil
}

// awaitDebt returns false if there is no debt. Otherwise it sets the timer for admit.
func (q *readQuota) awaitDebt() bool {
	wait := q.charge(0)
	if wait <= 0 {
		return false
	}
	time.AfterFunc(wait, q.admit)
	return true
}

// admit runs all waiting reads. It holds the lock meanwhile, so that a later read sees their charges.
func (q *readQuota) admit() {
	srv := q.topic.srv
	if !srv.handlers.enter() {
		return
	}
	defer srv.handlers.leave()
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.awaitDebt() {
		return
	}
	for i, r := range q.waiting {
		if srv.closing() {
			break
		}
		r.run()
		if !r.ps.dead.Load() {
			r.ps.session.post(readEvent{kind: eventRead, ps: r.ps, read: r})
		} else {
			// The session may still read other partitions, and then needs its credit back.
			r.ps.session.giveCredit(r.limit)
		}
		q.waiting[i] = nil
	}
	q.waiting = nil
}
