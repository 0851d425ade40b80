package gateway

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
	"sqsgate/partition"
)

// outgoing is a message being sent, with its result or error.
type outgoing struct {
	entry   *api.SendEntry
	message codec.Message
	result  api.SendResult
	err     error
	// requestBytes is the size of the request that the body is a slice of; 0 if it is a copy.
	requestBytes int
}

// newOutgoing builds the message of a valid entry. sender is its SenderId, "" for
// the account, and trace the trace header of the HTTP request.
func newOutgoing(q *queue, e *api.SendEntry, sender, trace string) outgoing {
	m := codec.Message{Body: e.Body, DelaySeconds: -1, GroupID: e.GroupID.Value, SenderID: sender, TraceHeader: trace}
	if len(e.Attributes) > 0 {
		m.Attributes = codecAttributes(e.Attributes)
	}
	o := outgoing{entry: e, result: api.SendResult{ID: e.ID, BodyMD5: codec.BodyMD5(e.Body)}}
	o.result.AttributesMD5 = codec.AttributesMD5(m.Attributes)
	if len(e.SystemAttributes) > 0 { // AWSTraceHeader, the only one
		m.TraceHeader = string(e.SystemAttributes[0].Value)
		o.result.SystemAttributesMD5 = codec.AttributesMD5(codecAttributes(e.SystemAttributes))
	}
	switch {
	case q.FIFO:
		// No delay is stored: the queue's current delay applies, even to messages already sent.
		m.DeduplicationID = deduplicationID(e.DeduplicationID, e.Body)
	default:
		// The delay is fixed at send time, even if it is 0, so a later change of the queue's
		// delay does not affect the message.
		m.DelaySeconds = int(e.Delay.Or(int64(q.delay)))
	}
	o.message = m
	return o
}

// deduplicationID returns the ID that the client gave, or else the one derived from the body.
func deduplicationID(given api.Text, body []byte) string {
	if given.Set {
		return given.Value
	}
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:])
}

func codecAttributes(attributes []api.Attribute) []codec.Attribute {
	out := make([]codec.Attribute, len(attributes))
	for i := range attributes {
		out[i] = codec.Attribute{Name: attributes[i].Name, DataType: attributes[i].DataType, Value: attributes[i].Value}
	}
	return out
}

// send stores the messages and fills in their results or errors.
func (s *Server) send(ctx context.Context, c *call, q *queue, out []outgoing) {
	defer c.traceSent(out)
	for i := range out {
		out[i].requestBytes = cap(c.body)
	}
	if q.FIFO {
		s.dispatch(ctx, q, &operation{kind: opSend, out: out})
		return
	}
	s.store(ctx, q, out, nil)
}

// doubtThrottled turns throttling into unavailability for messages that were sent more than once.
// RequestThrottled promises that nothing was stored, and an earlier attempt may have stored them.
func doubtThrottled(out []outgoing) {
	for i := range out {
		if err := out[i].err; errors.Is(err, partition.ErrThrottled) || errors.Is(err, consumer.ErrThrottled) {
			out[i].err = fmt.Errorf("%w: the outcome of an attempt is unknown, and the retry was rejected: %s", partition.ErrUnavailable, err.Error())
		}
	}
}

// store writes, in order, the messages of out that have no error yet. If only is not nil, it
// writes just those indexes and returns the results, indexed like out.
func (s *Server) store(ctx context.Context, q *queue, out []outgoing, only []int) []partition.Result {
	messages := make([]partition.Message, 0, len(out))
	var few [api.MaxBatchEntries]int
	index := few[:0]
	add := func(i int) {
		if out[i].err != nil {
			return
		}
		record, err := codec.Encode(&out[i].message)
		if err != nil {
			out[i].err = err
			return
		}
		messages = append(messages, partition.Message{Group: out[i].message.GroupID, Record: record})
		index = append(index, i)
	}
	if only == nil {
		for i := range out {
			add(i)
		}
	} else {
		for _, i := range only {
			add(i)
		}
	}
	var results []partition.Result
	if only != nil {
		results = make([]partition.Result, len(out))
	}
	if len(messages) == 0 {
		return results
	}
	detachBodies(messages, out[index[0]].requestBytes)
	wait := s.startWait(ctx)
	written := s.opts.Pool.Write(ctx, partition.Topic{Path: q.Topic, FIFO: q.FIFO}, messages)
	wait.endWrite(written)
	last := -1 // index in written of the current partition's highest offset
	for n, i := range index {
		if results != nil {
			results[i] = written[n]
		}
		if out[i].err = written[n].Err; out[i].err != nil {
			continue
		}
		if last >= 0 && written[n].Partition != written[last].Partition {
			s.wrote(q, &written[last])
			last = -1
		}
		if last < 0 || written[n].Offset > written[last].Offset {
			last = n
		}
		s.stored(q, &out[i], written[n].Partition, written[n].Offset, written[n].Depth)
	}
	if last >= 0 {
		s.wrote(q, &written[last])
	}
	return results
}

// wrote notifies the shared consumer of the last message written to a partition.
func (s *Server) wrote(q *queue, r *partition.Result) {
	s.opts.Consumer.Wrote(q.Topic, r.Partition, r.Offset)
	if s.opts.Homes != nil && !s.opts.Homes.Standalone() {
		s.recent.note(q.Topic, r.Partition, r.Offset)
	}
}

// stored derives the message ID and sequence number from the position of a stored message.
func (s *Server) stored(q *queue, o *outgoing, partition, offset int64, depth int) {
	o.result.MessageID = codec.SaltedMessageID(s.opts.Database, q.Topic, q.IDSalt, partition, offset)
	if q.FIFO {
		o.result.SequenceNumber = codec.SequenceNumber(depth, offset)
	}
}

// sendFIFO stores the messages that are not in the deduplication window. The result of a duplicate
// has the IDs of the original message and the digests of its own request.
func (s *Server) sendFIFO(ctx context.Context, q *queue, out []outgoing) {
	shared := s.opts.Consumer.Queue(q.spec)
	firsts, sameAs := distinct(out, q.spec.Settings.DeduplicationPerGroup)
	if len(firsts) == 0 {
		return
	}
	ids := make([]consumer.DeduplicationID, len(firsts))
	for n, i := range firsts {
		ids[n] = consumer.DeduplicationID{ID: out[i].message.DeduplicationID, Group: out[i].message.GroupID}
	}
	wait := s.startWait(ctx)
	claims, err := shared.Reserve(ctx, ids)
	wait.end("consumer", "deduplicate", err)
	if err != nil {
		for _, i := range firsts {
			out[i].err = err
		}
	} else {
		s.writeClaimed(ctx, q, shared, out, firsts, claims)
	}
	for i, first := range sameAs {
		if first < 0 {
			continue
		}
		out[i].err = out[first].err
		out[i].result.MessageID, out[i].result.SequenceNumber = out[first].result.MessageID, out[first].result.SequenceNumber
	}
}

// writeClaimed stores the claimed messages; firsts[n] is the index of claims[n].
// Every reservation is completed, even after an error or a panic.
func (s *Server) writeClaimed(ctx context.Context, q *queue, shared *consumer.Queue, out []outgoing, firsts []int, claims []consumer.Reservation) {
	written := make([]consumer.Written, len(claims))
	for n := range written {
		written[n].Err = partition.ErrUnavailable
	}
	defer func() { shared.Complete(claims, written) }()
	private := shared.PrivateDeduplication()
	fresh := make([]int, 0, len(firsts))
	for n, i := range firsts {
		if claims[n].Duplicate {
			s.duplicate(ctx, q, &out[i], claims[n])
			continue
		}
		out[i].message.PrivateDeduplication = private
		fresh = append(fresh, i)
	}
	results := s.store(ctx, q, out, fresh)
	for n, i := range firsts {
		if !claims[n].Duplicate {
			written[n] = consumer.Written{Partition: results[i].Partition, Offset: results[i].Offset, Err: out[i].err}
		}
	}
}

// duplicate gives a duplicate the IDs of the original message.
func (s *Server) duplicate(ctx context.Context, q *queue, o *outgoing, first consumer.Reservation) {
	m, err := s.opts.Pool.Map(ctx, q.Topic)
	if err != nil {
		o.err = err
		return
	}
	s.stored(q, o, first.Partition, first.Offset, m.Depth(first.Partition))
}

// distinct groups the messages that have no error by deduplication ID. firsts holds the index of
// the first message with each ID. sameAs[i] is the index of the message that i duplicates, or -1.
func distinct(out []outgoing, perGroup bool) (firsts, sameAs []int) {
	firsts, sameAs = make([]int, 0, len(out)), make([]int, len(out))
	for i := range out {
		sameAs[i] = -1
		if out[i].err != nil {
			continue
		}
		for _, j := range firsts {
			a, b := &out[i].message, &out[j].message
			if a.DeduplicationID == b.DeduplicationID && (!perGroup || a.GroupID == b.GroupID) {
				sameAs[i] = j
				break
			}
		}
		if sameAs[i] < 0 {
			firsts = append(firsts, i)
		}
	}
	return firsts, sameAs
}
