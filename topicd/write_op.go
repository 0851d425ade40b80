package topicd

import (
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"

	"sqsgate/topicd/store"
)

// openOp assigns a session its partition and the ownership of its producer ID, if it has one. It completes when
// all earlier writes are durable.
type openOp struct {
	s     *writeSession
	done  chan struct{} // closed by Done
	err   error
	seqNo int64 // last sequence number of the producer
}

func (*openOp) Size() int { return 0 }

func (o *openOp) Room() store.Room { return o.s.room() }

func (o *openOp) Apply(batch *store.Batch) {
	topic := o.s.topic
	if topic.gone.Load() {
		o.err = topic.errDropped()
		return
	}
	part, err := topic.choose(batch, o.s)
	if err != nil {
		o.err = err
		return
	}
	part.wmu.Lock()
	sealed := part.sealed
	part.wmu.Unlock()
	if sealed {
		o.err = errInactive(part)
		return
	}
	o.s.part = part
	if o.s.producer == "" {
		return
	}
	part.wmu.Lock()
	own := part.owners[o.s.producer]
	part.wmu.Unlock()
	if own == nil {
		seqNo, err := part.lastSeqNo(o.s.producer)
		if err != nil {
			o.err = err
			return
		}
		own = &producerOwner{seqNo: seqNo}
	}
	part.wmu.Lock()
	old := own.session
	own.session = o.s
	own.forgotten = false
	part.owners[o.s.producer] = own
	o.seqNo = own.seqNo
	part.wmu.Unlock()
	if old != nil {
		old.end(badRequest("status is not ok: ownership session is killed by another session with id %s partition id %d", o.s.id, part.id))
	}
}

func (o *openOp) Done(err error) {
	if err != nil {
		o.err = err
	}
	t := o.s.topic
	t.mu.Lock()
	delete(t.choosing, o.s.producer)
	t.mu.Unlock()
	close(o.done)
}

// closeOp ends the ownership of a producer ID. The sequence number stays in memory until it is known to be
// in the store.
type closeOp struct {
	s     *writeSession
	owner *producerOwner
}

func (*closeOp) Size() int { return 0 }

func (*closeOp) Room() store.Room { return store.RoomNone }

func (o *closeOp) Apply(*store.Batch) {
	part := o.s.part
	part.wmu.Lock()
	defer part.wmu.Unlock()
	if own := part.owners[o.s.producer]; own != nil && own.session == o.s {
		own.session = nil
		o.owner = own
	}
}

func (o *closeOp) Done(error) {
	p := o.s.part
	p.wmu.Lock()
	defer p.wmu.Unlock()
	if o.owner != nil && o.owner.session == nil && p.owners[o.s.producer] == o.owner {
		delete(p.owners, o.s.producer)
	}
}

// writeOp is one WriteRequest.
type writeOp struct {
	s         *writeSession
	msgs      []store.Message // offsets and write times are set by Apply
	size      int             // bytes that it holds in memory and writes
	charge    int             // bytes of data and metadata of its messages, for the write quota
	received  time.Time
	throttled time.Duration // delay caused by the write quota

	err      error
	applied  time.Time
	written  []*store.Message
	memory   int64
	data     int64
	response *Ydb_Topic.StreamWriteMessage_WriteResponse
	endErr   error // ends the session even though messages were written
}

func (o *writeOp) Size() int { return o.size }

func (o *writeOp) Room() store.Room { return o.s.room() }

func (o *writeOp) Apply(batch *store.Batch) {
	topic := o.s.topic
	part := o.s.part
	session := o.s
	if topic.gone.Load() {
		o.err = topic.errDroppedWriter()
		return
	}
	part.wmu.Lock()
	defer part.wmu.Unlock()
	if part.sealed {
		o.err = errInactive(part)
		return
	}
	var own *producerOwner
	if session.producer != "" {
		own = part.owners[session.producer]
		if own == nil || own.session != session {
			o.err = statusf(Ydb.StatusIds_SESSION_EXPIRED, "incorrect ownerCookie: the ownership session is dead")
			return
		}
		if own.forgotten {
			o.err = errSeqNoDeleted()
			delete(part.owners, session.producer)
			return
		}
	}
	if topic.srv.opts.Control != nil && o.mustAskParents() && topic.srv.opts.Control.parentCheckFails(topic.entry.path) {
		o.err = errParentCheck()
		return
	}
	o.applied = time.Now()
	ms := part.nextWriteTime(batch)
	acks := make([]*Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck, len(o.msgs))
	places := make([]written, len(o.msgs))
	o.written = make([]*store.Message, 0, len(o.msgs))
	for i := range o.msgs {
		m := &o.msgs[i]
		o.memory += int64(m.MemorySize()) // The written messages keep the skipped ones alive.
		if own != nil && m.SeqNo <= own.seqNo {
			acks[i] = skippedAck(m.SeqNo)
			continue
		}
		if item := contentID(m); len(item) > 0 && !topic.srv.rules.noContentID {
			seen, err := part.duplicate(batch, item, ms)
			if err != nil {
				o.err = err
				return
			}
			if seen {
				// The producer's sequence number does not advance (YDB, partition_write.cpp ExecRequest: a
				// duplicate registers no source ID).
				acks[i] = skippedAck(m.SeqNo)
				if own == nil {
					o.endErr = errDuplicateWithoutProducer()
				}
				continue
			}
		}
		m.Offset = part.next.End
		m.WrittenMs = ms
		part.next.End++
		batch.PutMessage(topic.id, part.id, m)
		if own != nil {
			own.seqNo = m.SeqNo
		}
		o.data += int64(len(m.Data))
		o.written = append(o.written, m)
		acks[i] = places[i].fill(m.SeqNo, m.Offset)
	}
	if len(o.written) > 0 {
		part.next.WrittenMs = ms
		part.next.Bytes += o.data
		if part.next.Bytes-part.marked >= markEvery {
			part.marked = part.next.Bytes
			batch.PutMark(topic.id, part.id, part.next.End, part.next.Bytes)
		}
		batch.PutState(topic.id, part.id, part.next)
	}
	if own != nil && len(o.written) > 0 {
		batch.PutProducer(topic.id, part.id, session.producer, store.Producer{SeqNo: own.seqNo, WriteMs: ms})
	}
	if cfg := topic.config.Load(); cfg.autoPartitioned() && len(o.written) > 0 {
		overloaded := part.load.add(o.applied, cfg, session.producer, o.storedBytes(), topic.srv.opts.EnforceQuota)
		if overloaded && part.load.divisible(o.applied, session.producer, &topic.srv.rules) {
			part.requestSplit()
		}
	}
	o.response = &Ydb_Topic.StreamWriteMessage_WriteResponse{Acks: acks, PartitionId: int64(part.id)}
}

// storedBytes returns the size of the written messages with their metadata. YDB counts that size for the quota, for
// splits and for the write statistics (partition_write.cpp).
func (o *writeOp) storedBytes() int64 {
	return int64(o.charge) * int64(len(o.written)) / int64(len(o.msgs))
}

func (o *writeOp) Done(err error) {
	s := o.s
	s.part.inflight.Free(int64(o.size))
	if o.err != nil {
		err = o.err
	}
	if err != nil {
		s.end(err)
		return
	}
	if len(o.written) > 0 {
		s.part.publish(o.written, o.memory, o.data, o.storedBytes())
		m := s.topic.srv.metrics
		m.written.Add(float64(len(o.written)))
		m.writtenBytes.Add(float64(o.data))
	}
	if n := len(o.msgs) - len(o.written); n > 0 {
		s.topic.srv.metrics.skipped.Add(float64(n))
	}
	if o.endErr != nil {
		s.end(o.endErr)
		return
	}
	queued := durationpb.New(o.applied.Sub(o.received) - o.throttled)
	o.response.WriteStatistics = &Ydb_Topic.StreamWriteMessage_WriteResponse_WriteStatistics{
		PersistingTime:         durationpb.New(time.Since(o.applied)),
		MinQueueWaitTime:       queued,
		MaxQueueWaitTime:       queued,
		PartitionQuotaWaitTime: durationpb.New(o.throttled),
		TopicQuotaWaitTime:     &durationpb.Duration{},
	}
	s.respond(&Ydb_Topic.StreamWriteMessage_FromServer{
		Status:        Ydb.StatusIds_SUCCESS,
		ServerMessage: &Ydb_Topic.StreamWriteMessage_FromServer_WriteResponse{WriteResponse: o.response},
	}, int64(o.size))
}

func errInactive(p *partition) error {
	return statusf(Ydb.StatusIds_OVERLOADED, "Write to inactive partition %d", p.id)
}

// errDuplicateWithoutProducer is the status for a duplicate message_deduplication_id in a session without a
// producer ID, where YDB does not expect duplicates (write_session_actor.cpp ProcessWriteResponse "already
// written requires deduplication"; persqueue_utils.cpp maps its internal code ERROR to UNAVAILABLE).
func errDuplicateWithoutProducer() error {
	return statusf(Ydb.StatusIds_UNAVAILABLE, "Internal error")
}

// written holds the parts of an acknowledgement, so that all those of a request need one allocation.
type written struct {
	ack    Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck
	status Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck_Written_
	at     Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck_Written
}

func (w *written) fill(seqNo, offset int64) *Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck {
	w.at.Offset = offset
	w.status.Written = &w.at
	w.ack.SeqNo = seqNo
	w.ack.MessageWriteStatus = &w.status
	return &w.ack
}

func skippedAck(seqNo int64) *Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck {
	return &Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck{
		SeqNo: seqNo,
		MessageWriteStatus: &Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck_Skipped_{
			Skipped: &Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck_Skipped{
				Reason: Ydb_Topic.StreamWriteMessage_WriteResponse_WriteAck_Skipped_REASON_ALREADY_WRITTEN,
			},
		},
	}
}
