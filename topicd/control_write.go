package topicd

import (
	"context"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/topicd/store"
)

// LimitThroughput rejects the next n sessions of the method, StreamWrite or StreamRead, like a serverless
// database that has used up its request units. Source: ydb/services/persqueue_v1/actors/write_session_actor.cpp,
// RlInitNoResource.
func (c *Control) LimitThroughput(method string, n int) {
	c.add(method, &fault{name: "LimitThroughput", left: n, code: Ydb.StatusIds_OVERLOADED, text: "Throughput limit exceeded"})
}

// OverloadProducerIDs rejects the write sessions that have a producer ID until undo is called, like a database whose table
// of IDs is overloaded. YDB reports every failed query on that table as UNAVAILABLE.
// Source: ydb/core/persqueue/writer/partition_chooser_impl__abstract_chooser_actor.h.
func (c *Control) OverloadProducerIDs() (undo func()) {
	return c.Intercept(func(p Passing) Fault {
		request, _ := p.Message.(*Ydb_Topic.StreamWriteMessage_FromClient)
		if request.GetInitRequest().GetProducerId() == "" {
			return Fault{}
		}
		return Fault{Status: Ydb.StatusIds_UNAVAILABLE}
	})
}

// LagWriters makes new write sessions of the topic reject the partitions that are added from now on, until undo
// is called. DescribeTopic shows them at once. A YDB node does this while its cached description is out of date.
// Source: ydb/core/persqueue/writer/partition_chooser_impl__old_chooser_actor.h, OnPartitionChosen.
func (c *Control) LagWriters(path string) (undo func(), err error) {
	_, t, err := c.topic(path)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writable[t.entry.path] = len(t.config.Load().Partitions)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.writable, t.entry.path)
	}, nil
}

// hidesPartition reports whether LagWriters hides the partition from write sessions.
func (c *Control) hidesPartition(path string, partition int64) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	known, lagging := c.writable[path]
	c.mu.Unlock()
	if !lagging || partition < int64(known) {
		return false
	}
	c.hit("LagWriters", "StreamWrite", path)
	return true
}

// LoseParents fails the next n write requests that carry a deduplication ID and go to a child partition of the
// topic, as if the partition's parents did not respond to its lookup of the ID. Nothing of such a request is
// written, and its session ends. Source: ydb/core/persqueue/pqtablet/partition, deduplication_write_queue.cpp
// and partition_write.cpp HandleOnWrite.
func (c *Control) LoseParents(path string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.parentFailures[path] = n
}

// parentCheckFails consumes one failure of LoseParents, and reports whether there was one.
func (c *Control) parentCheckFails(path string) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.parentFailures[path] == 0 {
		return false
	}
	c.parentFailures[path]--
	c.hit("LoseParents", "StreamWrite", path)
	return true
}

// ForgetProducers deletes the sequence numbers of the producers that write to a partition, as a YDB cluster does
// when it has too many. Their next write is rejected and ends their session. It returns the number of producers.
// Source: ydb/core/persqueue/pqtablet/partition, sourceid.cpp DropOldSourceIds and partition_write.cpp
// HandleOnWrite (SourceIdDeleted).
func (c *Control) ForgetProducers(path string, partition int64) int {
	s, t, err := c.topic(path)
	if err != nil {
		return 0
	}
	p := t.partition(partition)
	if p == nil {
		return 0
	}
	count := 0
	_ = s.commit(context.Background(), store.RoomNone, func(b *store.Batch) error { // after a failure, the count shows what was done
		p.wmu.Lock()
		defer p.wmu.Unlock()
		for id, own := range p.owners {
			own.seqNo = 0
			own.forgotten = true
			b.PutProducer(t.id, p.id, id, store.Producer{})
			count++
		}
		return nil
	})
	return count
}

func errSeqNoDeleted() error {
	return statusf(Ydb.StatusIds_ABORTED, "status is not ok: Yours maximum written sequence number for session was deleted, need to recreate session")
}

func errParentCheck() error {
	return badRequest("status is not ok: Unable to check duplication info in parent partition")
}

// mustAskParents reports whether the request has a deduplication ID that must be looked up in parent partitions.
func (o *writeOp) mustAskParents() bool {
	t, p := o.s.topic, o.s.part
	if t.srv.rules.noContentID || len(t.config.Load().Partitions[p.id].Parents) == 0 {
		return false
	}
	return o.contentIDs() > 0
}
