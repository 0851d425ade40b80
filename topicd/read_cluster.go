package topicd

import (
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/proto"

	"sqsgate/topicd/store"
)

const (
	// maxReadBytes is the most credit that one read takes (YDB, read_session_actor.h MAX_INFLY_BYTES).
	maxReadBytes = 25 << 20
	// maxBlobBytes bounds the blobs of one response, which are measured without metadata. SDKs accept 64 MB.
	maxBlobBytes = 48 << 20
	// clusterSendBytes replaces sendBytes under a profile. Beyond it, a response has the minimum size.
	clusterSendBytes = 1 << 30
	// maxHeldResponses bounds the responses that wait behind one read.
	maxHeldResponses = 1000
)

// clusterRead is one read of a partition under a profile. Once it is issued, it runs and is charged whatever happens
// to its session.
type clusterRead struct {
	ps    *partSession
	from  int64
	limit int64 // bytes of the session's credit that the read has taken

	// The result is set by run.
	data *Ydb_Topic.StreamReadMessage_ReadResponse_PartitionData // nil if there were no messages
	msgs int
	size int64 // of data, bytes
	next int64 // offset of the next read
	err  error
}

// issueRead reads the partition as a cluster does, or registers to be woken by the next write.
func (s *readSession) issueRead(ps *partSession) error {
	if ps.reading {
		return nil // finishRead marks it ready again
	}
	if ps.part.topic.gone.Load() {
		return nil
	}
	from := ps.next.Load()
	first, next, err := ps.part.read(nil, from, 1)
	if err != nil {
		return err
	}
	if len(first) == 0 {
		return s.advance(ps, next)
	}
	if ps.isInterrupted() {
		return ps.errInterrupted()
	}
	at, err := s.skipOld(ps, from, first[0])
	if err != nil {
		return err
	}
	if at > from {
		return s.advance(ps, at)
	}
	r := &clusterRead{ps: ps, from: first[0].Offset, limit: min(s.budget, maxReadBytes)}
	ps.reading = true
	s.budget -= r.limit
	queued, err := ps.part.readQuotaOf(s.consumer).enqueue(r)
	if err != nil || queued {
		return err
	}
	r.run()
	return s.finishRead(r)
}

// run fetches the messages and charges their size.
func (r *clusterRead) run() {
	p := r.ps.part
	if p.topic.gone.Load() {
		r.next = r.from
		return
	}
	var msgs []*store.Message
	msgs, r.next, r.err = p.readBlobs(r.from, r.limit)
	if r.err != nil || len(msgs) == 0 {
		return
	}
	r.data = &Ydb_Topic.StreamReadMessage_ReadResponse_PartitionData{PartitionSessionId: r.ps.id, Batches: r.ps.part.batches(msgs)}
	r.msgs = len(msgs)
	r.size = int64(proto.Size(r.data))
	p.readQuotaOf(r.ps.session.consumer).charge(r.size)
	p.topic.countCharged(r.size)
}

// readBlobs is like read, but returns complete blobs to their ends. Only the head is read within the limit.
func (p *partition) readBlobs(from, limit int64) (msgs []*store.Message, next int64, err error) {
	if p.topic.srv.sending.Load() > clusterSendBytes {
		return p.read(nil, from, int(min(limit, minResponseBytes)))
	}
	to, left, err := p.blobsToRead(from, limit)
	if err != nil {
		return nil, from, err
	}
	msgs, err = p.topic.srv.store.Read(nil, p.topic.id, p.id, from, to, maxBlobBytes)
	if err != nil {
		return nil, from, err
	}
	p.topic.srv.metrics.readFromStore.Add(float64(len(msgs)))
	next = to
	if len(msgs) > 0 {
		next = msgs[len(msgs)-1].Offset + 1
	}
	if next < to || left <= 0 {
		return msgs, next, nil
	}
	return p.read(msgs, next, int(left))
}

// finishRead sends the result of a read, and then the responses that waited for it.
func (s *readSession) finishRead(r *clusterRead) error {
	ps := r.ps
	held := ps.held
	ps.held = nil
	ps.reading = false
	s.budget = saturatingAdd(s.budget, r.limit)
	if ps.dead.Load() {
		return nil
	}
	if r.err != nil {
		return r.err
	}
	ps.next.Store(r.next)
	if r.data != nil {
		batches := r.data.GetBatches()
		ps.writtenMs = batches[len(batches)-1].GetWrittenAt().AsTime().UnixMilli()
		if err := s.sendData(ps, r.data, r.msgs, r.size); err != nil {
			return err
		}
	}
	for _, m := range held {
		if err := s.send(m); err != nil {
			return err
		}
	}
	return s.advance(ps, r.next)
}

// sendAfterRead sends a message about a partition once its read in flight has finished. Before 25.4, YDB does that
// even with a status response (read_session_actor.cpp SendControlMessage). Only the read quota keeps a read in flight
// here, and all profiles with that quota imitate 25.3.
func (s *readSession) sendAfterRead(ps *partSession, m *readFromServer) error {
	if !ps.reading || ps.dead.Load() {
		return s.send(m)
	}
	if len(ps.held) >= maxHeldResponses {
		return statusf(Ydb.StatusIds_OVERLOADED, "%d responses already wait for a read of partition %d", len(ps.held), ps.part.id)
	}
	ps.held = append(ps.held, m)
	return nil
}

// outliveTopic ends a session some time after its topic was dropped. Without a consumer, YDB tries to reach the partition's
// tablet 100 times, 100 ms apart (partition_actor.cpp RestartPipe). With one, it tries to reach the balancer for about
// a minute (read_session_actor.cpp ProcessBalancerDead, RetryPolicyForPipes).
func (s *readSession) outliveTopic() {
	retries := 10 * time.Second
	reason := "too much attempts to restart pipe"
	if s.consumer != "" {
		retries = time.Minute
		reason = "unable to connect to one of topics"
	}

	select {
	case <-time.After(retries):
		s.end(statusf(Ydb.StatusIds_UNAVAILABLE, "%s", reason))
	case <-s.srv.closed:
		s.end(errShutdown())
	case <-s.ending:
	}
}

// countCharged counts the bytes of a read, whether or not its client receives them.
func (t *topic) countCharged(n int64) {
	t.charged.Add(n)
	if !t.gone.Load() {
		t.srv.metrics.chargedBytes.WithLabelValues(t.entry.path).Add(float64(n))
	}
}

// ChargedReadBytes returns the bytes that all reads of a topic have cost since the server started, including the
// reads whose sessions ended while they waited for the quota. It returns 0 for a missing topic, and without a profile.
func (c *Control) ChargedReadBytes(path string) int64 {
	_, t, err := c.topic(path)
	if err != nil {
		return 0
	}
	return t.charged.Load()
}
