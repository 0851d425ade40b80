package broker

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"unicode/utf8"

	"sqsgate/codec"
	"sqsgate/codec/groupid"
	"sqsgate/consumer"
	"sqsgate/consumer/lease"
	"sqsgate/gateway/api"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/operator"
)

const (
	// peekPageBytes limits the message content in one page of search results. Even if JSON escaping makes a page six times
	// as long, it fits in a response to another gateway. Any single message fits in a page, because of
	// operator.MaxBodyLimit, peekAttributeBytes, peekNameBytes and peekMetadataBytes.
	peekPageBytes      = 4 << 20
	peekAttributeBytes = 1 << 20
	// peekDecodedBytes bounds a decompressed body. peekPageDecodedBytes ends a page once its bodies have
	// decompressed to that many bytes, so that compression bombs take little time.
	peekDecodedBytes     = 8 << 20
	peekPageDecodedBytes = 64 << 20
	// concurrentPeekDecodes bounds the bodies that all searches decompress at once, because a search takes many
	// partitions concurrently.
	concurrentPeekDecodes = 8
)

// decodeSlots is a semaphore for work that decompresses bodies. That work never waits for anything else.
type decodeSlots chan struct{}

func (s decodeSlots) acquire() { s <- struct{}{} }
func (s decodeSlots) release() { <-s }

// boundedMatcher holds a slot while it matches a message.
type boundedMatcher struct {
	matcher consumer.Matcher
	slots   decodeSlots
}

func (m boundedMatcher) Match(at consumer.Position, r codec.Record) (ok bool, cost int) {
	m.slots.acquire()
	defer m.slots.release()
	return m.matcher.Match(at, r)
}

// Page is one page of results from a peek, which lists messages without receiving them. The gateway that owns the queue
// builds the page, so that bodies are truncated before they cross the network.
type Page struct {
	Entries []PageEntry        `json:"entries"`
	Next    *consumer.Position `json:"next"` // nil on the last page
	Scanned int                `json:"scanned"`
	Bytes   int                `json:"bytes,omitempty"` // see consumer.Found; 0 = unknown
	Horizon int64              `json:"horizon"`         // see consumer.Found
	// Incomplete means that a ranking hit a limit, and may have missed higher receive counts.
	Incomplete bool `json:"incomplete,omitempty"`
	Counted    bool `json:"counted,omitempty"` // see consumer.Found
	// Unreadable has the messages whose bodies could not be searched. It can include some from Next on.
	Unreadable []consumer.Position `json:"unreadable,omitempty"`
}

// PageEntry is one message of a Page.
type PageEntry struct {
	Message  operator.Message `json:"message"`
	Waiting  int              `json:"waiting"`  // see lease.Status
	Receives uint32           `json:"receives"` // receive count in this queue only
	// MaybeMoved means that a message shown as deleted may have been moved to another queue instead. Replayed means that
	// the message is a resent copy of a deleted message.
	MaybeMoved bool `json:"maybe_moved,omitempty"`
	Replayed   bool `json:"replayed,omitempty"`

	shard *Queue
}

// peek lists messages of a queue or shard that this gateway owns, without receiving them.
func (b *Broker) peek(ctx context.Context, q *Queue, p *forward.Peek) (*Page, error) {
	decoder, err := codec.NewDecoder(codec.DecoderOptions{MaxBytes: peekDecodedBytes})
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var unreadable []consumer.Position
	matcher, err := b.newMatcher(q, &p.Selection, decoder, func(at consumer.Position) {
		mu.Lock()
		defer mu.Unlock()
		unreadable = append(unreadable, at)
	})
	if err != nil {
		return nil, err
	}
	if matcher != nil {
		matcher = boundedMatcher{matcher, b.peekDecodes}
	}

	if _, err := b.Catalog.AwaitClock(ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", consumer.ErrUnavailable, err)
	}

	request := consumer.PeekRequest{
		From: consumer.Position{Partition: p.Partition, Offset: p.Offset}, OnePartition: p.OnePartition,
		State: lease.State(p.State), Group: p.Group, Blocking: p.Blocking, Max: p.Max,
		Since: p.Selection.Since, Until: p.Selection.Until, Matcher: matcher, Newest: p.Newest, Share: p.Share,
	}
	if p.Ranked {
		return b.rank(ctx, q, request, p, decoder)
	}

	found, err := b.Consumer.Search(ctx, q.spec, request)
	if err != nil {
		return nil, err
	}
	page := b.pageOf(q, p, &found, decoder)
	page.Unreadable = unreadable
	return page, nil
}

func (b *Broker) pageOf(q *Queue, p *forward.Peek, found *consumer.Found, decoder *codec.Decoder) *Page {
	b.peekDecodes.acquire()
	defer b.peekDecodes.release()

	page := &Page{Next: found.Next, Scanned: found.Scanned, Bytes: found.Bytes, Horizon: found.Horizon}
	share := max(p.Share, 1)
	var size, decoded int
	for i := range found.Messages {
		got := &found.Messages[i]
		m, _ := b.opts.Encodings.Decode(got.Record) // A receive skips invalid metadata too.
		shown := b.shownMessage(q, got, &m)
		var cost int
		shown.Body, cost = shownBody(decoder, &m, p.BodyLimit)

		// The first message is returned whatever its size, so that every page makes progress.
		size += clientBytes(&shown)
		full := size*share > peekPageBytes || decoded*share >= peekPageDecodedBytes
		if full && i > 0 {
			page.Next = &consumer.Position{Partition: got.Partition, Offset: got.Offset}
			if p.Newest {
				page.Next.Offset++
				page.Horizon = slices.MinFunc(page.Entries, byArrival).Message.Arrived
			}
			break
		}

		decoded += cost
		page.Entries = append(page.Entries, PageEntry{
			Message: shown, Waiting: got.Waiting, Receives: got.Receives, MaybeMoved: got.MaybeMoved, Replayed: isCopy(got.Record),
		})
	}
	return page
}

// shownMessage describes a message as a receive would, without its body.
func (b *Broker) shownMessage(q *Queue, got *consumer.Peeked, m *codec.Message) operator.Message {
	out := operator.Message{
		ID:        b.messageID(q, got.Position, m),
		Partition: got.Partition, Offset: got.Offset,
		State: StateNames()[got.State], TooLarge: got.TooLarge,
		Moving: got.Moving, Stalled: got.Stalled, Rejected: got.Rejected,
		Paused: got.Paused, PauseCount: int(got.Pauses),
		Sent:          cmp.Or(m.SentMillis, got.Written.UnixMilli()),
		FirstReceived: cmp.Or(m.FirstReceivedMillis, got.FirstReceived), VisibleAt: got.VisibleAt,
		ReceiveCount: m.ReceiveCount + int(got.Receives),
		Group:        groupid.Shown(got.Record, q.FIFO),
		SenderID:     cmp.Or(m.SenderID, b.Account), TraceHeader: m.TraceHeader,
		DeadLetterSource: cmp.Or(b.NameOfARN(m.DeadLetterSource), m.DeadLetterSource),
		Arrived:          got.Written.UnixMilli(),
		Attributes:       []operator.MessageAttribute{},
		Producer:         got.Record.ProducerID,
	}
	attributes := shownAttributes(m.Attributes)
	out.Metadata, out.MetadataOmitted = otherMetadata(got.Record.Items(), attributes, q.FIFO)
	switch origin := codec.OriginOf(got.Record); {
	case origin != codec.Origin{}:
		out.DeadLetterSubscription = origin.Subscription
		out.DeadLetterSource = origin.Queue
		out.DeadLetterReason = origin.Reason
	case m.DeadLetterSource != "":
		out.DeadLetterReason = b.deadLetterReason(out.DeadLetterSource, m.ReceiveCount)
	}
	if q.FIFO {
		out.DeduplicationID = ShownDeduplicationID(m)
	}
	room := peekAttributeBytes
	for _, a := range attributes {
		truncated := len(a.Value) > room
		a.Value = a.Value[:min(len(a.Value), room)]
		room -= len(a.Value)
		out.Attributes = append(out.Attributes, operator.MessageAttribute{Name: a.Name, Type: a.DataType, Value: shownValue(a), Truncated: truncated})
	}
	return out
}

// deadLetterReason infers why a message has left its source queue. The stored message does not include the reason.
func (b *Broker) deadLetterReason(source string, receives int) string {
	q, _ := b.Catalog.Cached(source)
	policy, err := api.ParseRedrive(q.Attributes[api.AttrRedrivePolicy])
	switch {
	case receives == 0:
		return "an operator moved it, it paused until it nearly expired, or it is too large for a ReceiveMessage response"
	case err == nil && receives < policy.MaxReceive:
		const causes = "an operator moved it, it paused until it nearly expired, or maxReceiveCount was lower at the time"
		return fmt.Sprintf("%s (receives: %d)", causes, receives)
	}
	return fmt.Sprintf("it was not deleted within maxReceiveCount (receives: %d)", receives)
}

func (b *Broker) messageID(q *Queue, at consumer.Position, m *codec.Message) string {
	if m.MessageID != "" {
		return m.MessageID
	}
	return q.MessageID(b.Database, at.Partition, at.Offset)
}

// plainBody decompresses a body if possible, and describes it. cost is how many bytes the decoder
// may have produced.
func plainBody(decoder *codec.Decoder, m *codec.Message) (data []byte, out operator.Body, cost int) {
	data = m.Body
	if m.BodyEncoding != "" {
		data, _ = base64.StdEncoding.AppendDecode(nil, m.Body) // Encodings.Decode has encoded it.
	}
	out = operator.Body{Encoding: m.BodyEncoding, StoredSize: len(data)}
	if m.BodyEncoding != "" && m.BodyEncoding != "base64" {
		switch plain, err := decoder.Decode(string(m.Body), m.BodyEncoding); {
		case err == nil:
			data = plain
			cost = len(plain)
		case errors.Is(err, codec.ErrUnknownEncoding):
			out.LastError = fmt.Sprintf("the gateway cannot decompress the encoding %q", m.BodyEncoding)
		default:
			out.LastError = err.Error()
			cost = peekDecodedBytes
		}
	}
	return data, out, cost
}

// shownBody decompresses a body if possible, and truncates it to limit bytes. It also returns how many bytes the
// decoder may have produced.
func shownBody(decoder *codec.Decoder, m *codec.Message, limit int) (operator.Body, int) {
	data, out, cost := plainBody(decoder, m)
	out.Size = len(data)
	out.Truncated = len(data) > limit
	end := min(len(data), limit)
	if !utf8.Valid(data) {
		out.Binary = bytes.Clone(data[:end])
		return out, cost
	}
	for end < len(data) && !utf8.RuneStart(data[end]) {
		end--
	}
	out.Text = string(data[:end])
	return out, cost
}

// clientBytes returns the length of those fields of a message that its sender chose.
func clientBytes(m *operator.Message) int {
	size := len(m.Body.Text) + len(m.Body.Binary) + len(m.ID) + len(m.Group) + len(m.DeduplicationID) +
		len(m.SenderID) + len(m.TraceHeader) + len(m.DeadLetterSource) + len(m.DeadLetterSubscription) + len(m.DeadLetterReason)
	for _, a := range m.Attributes {
		size += len(a.Name) + len(a.Type) + len(a.Value) + itemOverhead
	}

	size += len(m.Producer)
	for _, item := range m.Metadata {
		size += len(item.Key) + len(item.Value) + itemOverhead
	}
	return size
}

// StateNames returns the admin API's names of the message states, by lease.State.
func StateNames() []string {
	return []string{
		lease.StateVisible: operator.StateVisible, lease.StateInFlight: operator.StateInFlight,
		lease.StateDelayed: operator.StateDelayed, lease.StateDeleted: operator.StateDeleted,
	}
}

// ValidPeek reports whether the parameters of a message search are in range.
func ValidPeek(p *forward.Peek) bool {
	switch {
	case p == nil:
		return false
	case p.Partition < 0, p.Offset < 0:
		return false
	case int(p.State) >= len(StateNames()):
		return false
	case p.Max < 1, p.Max > operator.MaxMessageLimit:
		return false
	case p.BodyLimit < 1, p.BodyLimit > operator.MaxBodyLimit:
		return false
	case p.Share < 0, p.Share > math.MaxInt32:
		return false
	}
	return p.OnePartition || !p.Newest
}

// ShownDeduplicationID returns the deduplication ID that clients see.
func ShownDeduplicationID(m *codec.Message) string {
	setByWriter := m.DeduplicationID != "" && !m.PrivateDeduplication && !m.Deduplicated
	if m.DeadLetterSource != "" && !setByWriter { // the stored ID is internal: it distinguishes re-created source queues
		return cmp.Or(m.MessageID, m.DeduplicationID)
	}
	return m.DeduplicationID
}
