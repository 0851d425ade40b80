package cluster

import (
	"context"
	"encoding/hex"
	"log/slog"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/timestamppb"

	"sqsgate/codec"
	"sqsgate/internal/repeats"
	"sqsgate/internal/ydb"
	"sqsgate/members"
)

// write writes joins, beats and what else is pending, one membership after the other.
func (c *Cluster) write(ctx context.Context) {
	var line repeats.Line
	for failures := 0; ctx.Err() == nil; failures++ {
		self, ok := c.awaitMembership(ctx)
		if !ok {
			return
		}
		wrote, err := c.session(ctx, self)
		if ctx.Err() != nil {
			return
		}
		if wrote {
			failures = 0
			line.Over()
		}
		if err != nil {
			if line.News(err) {
				c.logger.LogAttrs(ctx, slog.LevelWarn, "log of gateways is not being written", slog.Any("error", err))
			}
			sleep(ctx, failures)
		}
	}
}

// awaitMembership waits until there is one to write for.
func (c *Cluster) awaitMembership(ctx context.Context) (members.ID, bool) {
	for {
		c.mu.Lock()
		self := c.self
		c.mu.Unlock()
		if self != (members.ID{}) {
			return self, true
		}
		select {
		case <-c.wake:
		case <-ctx.Done():
			return self, false
		}
	}
}

// session writes for one membership until that is over, which is no error, or the session is.
func (c *Cluster) session(ctx context.Context, self members.ID) (wrote bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, seq, err := ydb.OpenWriter(ctx, c.opts.Topics, c.log, 0, "gateway/"+hex.EncodeToString(self[:]))
	if err != nil {
		return false, err
	}
	w := &writer{c: c, stream: stream, cancel: cancel, seq: seq, last: seq, acked: make(chan int64), failed: make(chan error, 1)}
	c.tasks.Go(func() { w.receive(ctx) })
	if seq == 0 {
		if err := w.send(c.record(members.Join, self)); err != nil {
			return false, err
		}
	}
	tick := time.NewTicker(beatEvery)
	defer tick.Stop()
	silent := time.NewTimer(ydb.ResponseTimeout)
	defer silent.Stop()
	for {
		now, records := c.take()
		if now != self {
			return wrote, nil
		}
		for _, r := range records {
			if err := w.send(r); err != nil {
				return wrote, err
			}
		}
		select {
		case <-tick.C:
			w.due = true
		case <-c.wake:
			w.due = w.due || c.wanted()
		case seq := <-w.acked:
			w.last = max(w.last, seq)
			wrote = true
			silent.Reset(ydb.ResponseTimeout)
		case err := <-w.failed:
			return wrote, err
		case <-silent.C:
			if w.last < w.seq {
				return wrote, ydb.ErrNoResponse
			}
			silent.Reset(ydb.ResponseTimeout) // a gateway that has left writes nothing
		case <-ctx.Done():
			return wrote, ctx.Err()
		}
		if err := w.beat(self); err != nil {
			return wrote, err
		}
	}
}

// take gives what is pending and the membership at present.
func (c *Cluster) take() (members.ID, []members.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	records := c.pending
	c.pending = nil
	return c.self, records
}

// record is a record in which this gateway gives its name and address.
func (c *Cluster) record(kind members.Kind, self members.ID) members.Record {
	return members.Record{Kind: kind, Member: self, Name: c.opts.Name, Peer: c.opts.Peer, Protocols: c.opts.Protocols}
}

// writer is an open write session.
type writer struct {
	c      *Cluster
	stream Ydb_Topic_V1.TopicService_StreamWriteClient
	cancel context.CancelFunc // ends the stream
	seq    int64              // of the last record that was sent
	last   int64              // of the last one that is stored
	due    bool               // a beat is
	acked  chan int64
	failed chan error
}

// wanted tells, once, whether this gateway was asked to beat.
func (c *Cluster) wanted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	wanted := c.beatNow
	c.beatNow = false
	return wanted
}

// beat says that this gateway lives, if that is due, unless it has said that it goes, or was expelled.
// While a record is under way it waits: beats that gather where the log stands still would come back at
// once, and look like as many rounds in which the others were silent.
func (w *writer) beat(self members.ID) error {
	if !w.due || w.last < w.seq {
		return nil
	}
	w.due = false
	w.c.mu.Lock()
	if w.c.out || w.c.leaving {
		w.c.mu.Unlock()
		return nil
	}
	w.c.beats[w.seq+1] = time.Now()
	w.c.mu.Unlock()
	return w.send(w.c.record(members.Beat, self))
}

func (w *writer) send(r members.Record) error {
	data, err := r.Append(nil)
	if err != nil {
		return err
	}
	w.seq++
	request := &Ydb_Topic.StreamWriteMessage_FromClient{
		ClientMessage: &Ydb_Topic.StreamWriteMessage_FromClient_WriteRequest{WriteRequest: &Ydb_Topic.StreamWriteMessage_WriteRequest{
			Codec: codec.Raw,
			Messages: []*Ydb_Topic.StreamWriteMessage_WriteRequest_MessageData{{
				SeqNo: w.seq, CreatedAt: timestamppb.Now(), Data: data, UncompressedSize: int64(len(data)),
			}},
		}},
	}
	return ydb.Await(w.cancel, func() error { return w.stream.Send(request) })
}

// receive reads the answers until the session ends.
func (w *writer) receive(ctx context.Context) {
	for {
		answer, err := ydb.ReceiveWrite(w.stream)
		if err != nil {
			w.failed <- err
			return
		}
		for _, ack := range answer.GetWriteResponse().GetAcks() {
			select {
			case w.acked <- ack.GetSeqNo():
			case <-ctx.Done():
				return
			}
		}
	}
}
