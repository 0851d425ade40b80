package consumer_test

import (
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/consumer/journal"
	"sqsgate/internal/clock"
	"sqsgate/internal/ydb"
)

// tap records one gateway's appends to journals.
type tap struct {
	h       *history
	gateway string
	clock   *clock.Clock
}

// simAppend is one append to a journal. to is when the gateway received its acknowledgement, or zero
// until then.
type simAppend struct {
	gateway  string
	from, to moment
}

// journalOf is what was appended to one partition's journal.
type journalOf struct {
	last    int64 // the highest sequence number that was sent
	durable bool  // a record other than an Epoch record is durable
	appends []*simAppend
	opened  []moment      // when each Epoch record was acknowledged
	clocks  []writerClock // an entry for each change
}

// tappedWrite is a write session, to a journal or anything else.
type tappedWrite struct {
	Ydb_Topic_V1.TopicService_StreamWriteClient
	tap     tap
	clear   func() bool // reports whether no fault affects the session now
	journal string

	mu     sync.Mutex
	fenced bool                 // the Epoch record is written
	sent   map[int64]*simAppend // the unacknowledged appends, by their last sequence number
}

func (s *tappedWrite) Send(m *Ydb_Topic.StreamWriteMessage_FromClient) error {
	if id := m.GetInitRequest().GetProducerId(); strings.HasPrefix(id, "sc/") {
		s.journal, s.sent = m.GetInitRequest().GetPath()+" "+id, map[int64]*simAppend{}
	}
	s.note(m)
	return s.TopicService_StreamWriteClient.Send(m)
}

func (s *tappedWrite) Recv() (*Ydb_Topic.StreamWriteMessage_FromServer, error) {
	m, err := s.TopicService_StreamWriteClient.Recv()
	if err != nil {
		return m, err
	}
	if direct := ydb.DirectOf(s); direct != nil && s.journal != "" && m.GetInitResponse() != nil {
		direct.Filter(s.offered)
	}
	s.note(m)
	return m, nil
}

// offered records a message of the direct path. During a fault, it must take the stream instead.
func (s *tappedWrite) offered(m any) bool {
	if !s.clear() {
		return false
	}
	s.note(m)
	return true
}

// note records an append or its acknowledgement. It sees a message twice if an offer was declined.
func (s *tappedWrite) note(m any) {
	if s.journal == "" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	request, _ := m.(*Ydb_Topic.StreamWriteMessage_FromClient)
	if list := request.GetWriteRequest().GetMessages(); len(list) > 0 {
		if last := list[len(list)-1].GetSeqNo(); s.sent[last] == nil {
			s.sent[last] = s.tap.h.appending(s.tap.gateway, s.journal, last)
			s.tap.h.noteWriterClock(s.journal, s.tap.clock)
		}
	}
	response, _ := m.(*Ydb_Topic.StreamWriteMessage_FromServer)
	for _, ack := range response.GetWriteResponse().GetAcks() {
		if a := s.sent[ack.GetSeqNo()]; a != nil {
			delete(s.sent, ack.GetSeqNo())
			s.tap.h.appended(s.journal, a, ack.GetWritten() != nil, s.fenced)
			s.fenced = true
		}
	}
}

// journalName returns the name of a partition's journal in the history.
func (q *simQueue) journalName(partition int64) string {
	return journal.Path(stateRoot, q.name, shared, q.spec.Incarnation) + " " + journal.Key{Incarnation: q.spec.Incarnation, Partition: partition}.Producer()
}

func (h *history) journal(name string) *journalOf {
	if h.journals[name] == nil {
		h.journals[name] = &journalOf{}
	}
	return h.journals[name]
}

func (h *history) appending(gateway, name string, seqNo int64) *simAppend {
	h.mu.Lock()
	defer h.mu.Unlock()
	of := h.journal(name)
	of.last = max(of.last, seqNo)
	a := &simAppend{gateway: gateway, from: h.now()}
	of.appends = append(of.appends, a)
	return a
}

func (h *history) appended(name string, a *simAppend, written, state bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !written {
		return
	}
	a.to = h.now()
	of := h.journal(name)
	of.durable = of.durable || state
	if !state {
		of.opened = append(of.opened, a.to)
	}
}

// openedBetween reports whether any gateway opened the partition of a journal between two moments.
func (h *history) openedBetween(name string, from, to moment) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.journal(name).opened, func(m moment) bool { return from.before(m) && m.before(to) })
}

// openedAfter reports whether any gateway opened the partition of a journal after a time.
func (h *history) openedAfter(name string, at time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.journal(name).opened, func(m moment) bool { return m.at.Sub(at) > clockStep })
}

// stalledBetween reports whether a journal may have taken d or longer to make a change durable that was made between two
// moments. A change can wait for the appends in flight, and then for its own.
func (h *history) stalledBetween(name string, from, to moment, d time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.journal(name).appends, func(a *simAppend) bool {
		acknowledged := a.to.n > 0
		overlaps := acknowledged && a.from.at.Before(to.at.Add(d)) && from.before(a.to)
		return overlaps && a.to.at.Sub(a.from.at) >= d/2
	})
}

// lastSent returns the highest sequence number that was sent to a journal, and whether the journal
// holds any state.
func (h *history) lastSent(name string) (seqNo int64, durable bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	of := h.journal(name)
	return of.last, of.durable
}

// appendedBetween reports whether any gateway sent an append to a journal and received its acknowledgement
// between two moments.
func (h *history) appendedBetween(name string, from, to moment) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.journal(name).appends, func(a *simAppend) bool {
		return from.before(a.from) && a.to.n > 0 && a.to.before(to)
	})
}

// durableBetween reports whether a gateway sent an append and received its acknowledgement during one
// of its requests.
func (h *history) durableBetween(name string, r *request) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	appends := h.journal(name).appends
	for _, a := range appends[sort.Search(len(appends), func(i int) bool { return r.from.before(appends[i].from) }):] {
		if a.gateway == r.gateway && a.to.n > 0 && a.to.before(r.to) {
			return true
		}
	}
	return false
}
