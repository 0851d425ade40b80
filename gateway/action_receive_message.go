package gateway

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
)

// releaseTimeout bounds the release of messages whose client has disconnected.
const releaseTimeout = 5 * time.Second

// receiveMessage serves ReceiveMessage.
//
// Limits: 1-10 messages, wait 0-20 s, visibility 0-43200 s. Errors:
// InvalidParameterValue, OverLimit (standard queues, short polls; a long poll
// returns an empty response instead). Divergences: BodyEncoding is an attribute specific to
// sqsgate and is returned without being requested; messages received for a client that has
// disconnected are released immediately.
func (s *Server) receiveMessage(ctx context.Context, c *call, r *api.ReceiveMessageRequest) (*api.ReceiveMessageResult, error) {
	q, err := s.usedQueue(c.traced(s.deadlines[0].context()), c, r.QueueURL)
	if err != nil {
		return nil, err
	}
	if err := api.CheckReceive(r, q.FIFO); err != nil {
		return nil, err
	}
	ask := consumer.ReceiveRequest{Max: int(r.Max.Or(1)), Visibility: q.visibility, Wait: q.wait, Gone: ctx.Done}
	if r.Visibility.Set {
		ask.Visibility = time.Duration(r.Visibility.Value) * time.Second
	}
	if r.Wait.Set {
		ask.Wait = time.Duration(r.Wait.Value) * time.Second
	}
	if q.FIFO {
		ask.AttemptID = r.AttemptID.Value
	}
	replayable := ask.AttemptID != "" // the client may have seen an earlier response
	if s.responses.full() {
		return nil, errOverload
	}
	if ask.Wait > 0 {
		s.releaseBody(c, r)
	}
	timed := c.traced(s.deadlines[min(ask.Wait/time.Second, api.MaxWaitSeconds)].context())
	received, err := s.dispatchReceive(timed, q, ask)
	c.encoded = func() { s.opts.Consumer.Release(received) }
	if errors.Is(err, consumer.ErrBusy) {
		return nil, errOverload
	}
	if errors.Is(err, consumer.ErrOverLimit) && (ask.Wait > 0 || q.FIFO) {
		received, err = nil, nil
	}
	if err != nil {
		return nil, err
	}
	if ctx.Err() != nil && len(received) > 0 {
		s.releaseMessages(ctx, q, received, replayable)
		return nil, ctx.Err()
	}
	res, err := s.messages(timed, q, r, received)
	if err != nil {
		s.releaseMessages(ctx, q, received, replayable)
		return nil, err
	}
	c.event.messages = len(res.Messages)
	if len(received) > 0 {
		for i := range received {
			received[i].Record = codec.Record{} // the response holds its own reference
		}
		c.undelivered = func(written []byte) {
			seen := received
			if i := slices.IndexFunc(received, func(m consumer.Received) bool { return !bytes.Contains(written, []byte(m.Handle)) }); i >= 0 {
				seen = received[:i]
				s.releaseMessages(ctx, q, received[i:], replayable)
			}
			s.releaseMessages(ctx, q, seen, true)
		}
	}
	return res, nil
}

// releaseMessages makes messages visible again after their client has disconnected. seen means
// that the client may have seen them, in this response or an earlier one; otherwise the receive
// is not counted. It runs even if ctx is already canceled.
func (s *Server) releaseMessages(ctx context.Context, q *queue, received []consumer.Received, seen bool) {
	if len(received) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	handles := make([]string, len(received))
	for i := range received {
		handles[i] = received[i].Handle
	}
	s.metrics.released.Add(float64(len(handles)))
	if err := s.dispatchReturn(ctx, q, handles, seen); err != nil {
		// The messages become visible when their visibility timeout expires.
		s.opts.Logger.LogAttrs(ctx, slog.LevelDebug, "cannot release undelivered messages",
			slog.String("queue", q.Name), slog.Any("error", err))
	}
}

// messages builds the ReceiveMessage result from the received records.
func (s *Server) messages(ctx context.Context, q *queue, r *api.ReceiveMessageRequest, received []consumer.Received) (*api.ReceiveMessageResult, error) {
	want := api.SelectSystem(r.AttributeNames, r.SystemAttributeNames)
	depth := func(int64) int { return 0 }
	if q.FIFO && want&api.SequenceNumber != 0 && len(received) > 0 {
		m, err := s.opts.Pool.Map(ctx, q.Topic)
		if err != nil {
			return nil, err
		}
		depth = m.Depth
	}
	res := &api.ReceiveMessageResult{Messages: make([]api.ReceivedMessage, len(received))}
	for i := range received {
		got := &received[i]
		m, problems := s.opts.Encodings.Decode(got.Record)
		if problems > 0 {
			s.metrics.undecodable.Add(float64(problems))
		}
		if m.GroupID == "" && q.FIFO {
			header := codec.Peek(got.Record)
			m.GroupID = header.Group(&got.Record, true)
		}
		out := &res.Messages[i]
		out.MessageID = m.MessageID // a moved message keeps its original ID
		if out.MessageID == "" {
			out.MessageID = codec.SaltedMessageID(s.opts.Database, q.Topic, q.IDSalt, got.Partition, got.Offset)
		}
		s.traceReceived(ctx, out.MessageID, &m)
		out.ReceiptHandle = got.Handle
		out.Body = m.Body
		out.BodyMD5 = codec.BodyMD5(m.Body)
		out.Attributes = s.systemAttributes(q, want, got, &m, depth)
		selectAttributes(out, m.Attributes, r.MessageAttributeNames)
	}
	return res, nil
}

// systemAttributes returns the requested system attributes that apply to a message.
func (s *Server) systemAttributes(q *queue, want api.SystemAttributes, got *consumer.Received, m *codec.Message, depth func(int64) int) []api.Pair {
	if want == 0 && m.BodyEncoding == "" {
		return nil
	}
	pairs := make([]api.Pair, 0, 10)
	add := func(which api.SystemAttributes, name, value string) {
		if want&which != 0 && value != "" {
			pairs = append(pairs, api.Pair{Name: name, Value: value})
		}
	}
	sender := m.SenderID
	sender = cmp.Or(sender, s.opts.Account)
	sent := m.SentMillis // set only for moved messages
	sent = cmp.Or(sent, got.Written.UnixMilli())
	first := m.FirstReceivedMillis
	first = cmp.Or(first, got.FirstReceived.UnixMilli())
	add(api.SenderID, "SenderId", sender)
	add(api.SentTimestamp, "SentTimestamp", strconv.FormatInt(sent, 10))
	add(api.ApproximateReceiveCount, "ApproximateReceiveCount", strconv.Itoa(m.ReceiveCount+got.ReceiveCount))
	add(api.ApproximateFirstReceiveTimestamp, "ApproximateFirstReceiveTimestamp", strconv.FormatInt(first, 10))
	add(api.MessageGroupID, "MessageGroupId", m.GroupID)
	add(api.AWSTraceHeader, api.TraceHeader, m.TraceHeader)
	add(api.DeadLetterQueueSourceArn, "DeadLetterQueueSourceArn", m.DeadLetterSource)
	if q.FIFO {
		add(api.MessageDeduplicationID, "MessageDeduplicationId", shownDeduplicationID(m))
		add(api.SequenceNumber, "SequenceNumber", codec.SequenceNumber(depth(got.Partition), got.Offset))
	}
	if m.BodyEncoding != "" {
		pairs = append(pairs, api.Pair{Name: "BodyEncoding", Value: m.BodyEncoding})
	}
	return pairs
}

// shownDeduplicationID returns the deduplication ID that clients see.
func shownDeduplicationID(m *codec.Message) string {
	if m.DeadLetterSource != "" { // the stored ID is internal: it distinguishes re-created source queues
		return cmp.Or(m.MessageID, m.DeduplicationID)
	}
	return m.DeduplicationID
}

// selectAttributes keeps the attributes that MessageAttributeNames selects. The digest covers
// only those.
func selectAttributes(out *api.ReceivedMessage, attributes []codec.Attribute, names []string) {
	if len(attributes) == 0 || len(names) == 0 {
		return
	}
	for i := range attributes {
		if a := &attributes[i]; api.SelectsAttribute(names, a.Name) {
			out.MessageAttributes = append(out.MessageAttributes, *a)
		}
	}
	out.AttributesMD5 = codec.AttributesMD5(out.MessageAttributes)
}
