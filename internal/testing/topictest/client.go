package topictest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"google.golang.org/protobuf/types/known/durationpb"
)

// habits say how a client reads. By default it supports auto-partitioning, names no partition and commits nothing.
type habits struct {
	legacy  bool    // it lacks auto_partitioning_support
	commits bool    // it commits every message that it receives
	names   []int64 // partitions
	rootAt  int64   // the read offset of partition 0, unless that is 0
	maxLag  time.Duration
	limit   uint64 // partition_max_in_flight_bytes
	also    string // the path of a second topic
}

// client is a read session of the consumer "c" that runs by itself, like an SDK. It confirms every start and stop.
type client struct {
	*reader
	done chan struct{} // closed when the session has ended

	mu       sync.Mutex // also serializes Send
	habits   habits
	held     map[int64]*heldPartition // by partition session ID
	starts   []string                 // "partition@committed offset", in order
	received map[int64][]int64        // sequence numbers by partition
	children map[int64][]int64        // of each EndPartitionSession, by partition
}

type heldPartition struct {
	path            string
	id              int64
	committed, next int64 // offsets: as far as commits were sent, and after the last message
}

// client starts a client, which runs until the test ends or calls leave.
func (s *subject) client(h habits) *client {
	s.Helper()
	topics := []*Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{{Path: s.path, PartitionIds: h.names, MaxLag: durationpb.New(h.maxLag)}}
	if h.also != "" {
		topics = append(topics, &Ydb_Topic.StreamReadMessage_InitRequest_TopicReadSettings{Path: h.also})
	}
	r, m := s.tryRead(&Ydb_Topic.StreamReadMessage_InitRequest{
		Consumer: "c", AutoPartitioningSupport: !h.legacy, PartitionMaxInFlightBytes: h.limit, TopicsReadSettings: topics,
	})
	if m.GetInitResponse() == nil {
		s.Fatalf("a read session was rejected: %v", m)
	}
	r.credit(64 << 20)

	c := &client{
		reader: r, done: make(chan struct{}), habits: h,
		held: make(map[int64]*heldPartition), received: make(map[int64][]int64), children: make(map[int64][]int64),
	}
	go c.run()
	s.Cleanup(c.leave)
	return c
}

func (c *client) leave() {
	c.close()
	<-c.done
}

func (c *client) run() {
	defer close(c.done)
	for {
		m, err := c.stream.Recv()
		if err != nil {
			c.locked(func() { clear(c.held) })
			return
		}
		c.locked(func() { c.handle(m) })
	}
}

func (c *client) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *client) handle(m *fromServer) {
	if start := m.GetStartPartitionSessionRequest(); start != nil {
		p := start.GetPartitionSession()
		c.held[p.GetPartitionSessionId()] = &heldPartition{path: p.GetPath(), id: p.GetPartitionId(), committed: start.GetCommittedOffset()}
		c.starts = append(c.starts, fmt.Sprintf("%d@%d", p.GetPartitionId(), start.GetCommittedOffset()))
		var from *int64
		if p.GetPartitionId() == 0 && c.habits.rootAt > 0 {
			from = new(c.habits.rootAt)
		}
		c.confirm(p.GetPartitionSessionId(), from, nil)
	}
	if stop := m.GetStopPartitionSessionRequest(); stop != nil {
		delete(c.held, stop.GetPartitionSessionId())
		if stop.GetGraceful() {
			c.release(stop.GetPartitionSessionId())
		}
	}
	if end := m.GetEndPartitionSession(); c.held[end.GetPartitionSessionId()] != nil {
		c.children[c.held[end.GetPartitionSessionId()].id] = end.GetChildPartitionIds()
	}

	for _, data := range m.GetReadResponse().GetPartitionData() {
		p := cmp.Or(c.held[data.GetPartitionSessionId()], &heldPartition{id: -1})
		for _, batch := range data.GetBatches() {
			for _, message := range batch.GetMessageData() {
				c.received[p.id] = append(c.received[p.id], message.GetSeqNo())
				p.next = message.GetOffset() + 1
			}
		}
		if c.habits.commits {
			c.commitReceived(p.id)
		}
	}
}

// commitReceived commits what the client has received from a partition. The caller holds mu.
func (c *client) commitReceived(partition int64) {
	for session, p := range c.held {
		if p.id == partition && p.next > p.committed {
			c.commit(session, p.committed, p.next)
			p.committed = p.next
		}
	}
}

// finish commits what the client has received from the partitions.
func (c *client) finish(partitions ...int64) {
	c.locked(func() {
		for _, partition := range partitions {
			c.commitReceived(partition)
		}
	})
}

// holds returns the client's partitions of a topic, sorted.
func (c *client) holds(path string) (ids []int64) {
	c.locked(func() {
		for _, p := range c.held {
			if p.path == path {
				ids = append(ids, p.id)
			}
		}
	})
	slices.Sort(ids)
	return ids
}

// want waits until a part of the client's state is printed like want.
func (c *client) want(what string, want any, value func() any) {
	c.s.Helper()
	c.s.settles(what, want, func() (got any) {
		c.locked(func() { got = fmt.Sprint(value()) })
		return got
	})
}

func (c *client) wantHeld(partitions ...int64) {
	c.s.Helper()
	c.s.settles("the client's partitions", partitions, func() any { return c.holds(c.s.path) })
}

// seqNos are the sequence numbers of messages, by partition.
type seqNos = map[int64][]int64

func (c *client) wantReceived(want seqNos) {
	c.s.Helper()
	c.want("the received sequence numbers", want, func() any { return c.received })
}

// wantCounts waits for the number of messages received from each partition. It must list all that had any.
func (c *client) wantCounts(want ...int) {
	c.s.Helper()
	c.want("the numbers of received messages", want, func() any {
		got := make([]int, len(want))
		for _, partition := range slices.Sorted(maps.Keys(c.received)) {
			if partition < 0 || partition >= int64(len(got)) {
				return c.received
			}
			got[partition] = len(c.received[partition])
		}
		return got
	})
}

// wantShares waits until the clients hold the given numbers of a topic's partitions, and none is held twice.
func (s *subject) wantShares(path string, clients []*client, want ...int) {
	s.Helper()
	s.settles("the clients' shares", want, func() any {
		var shares []int
		var all []int64
		for _, c := range clients {
			held := c.holds(path)
			shares = append(shares, len(held))
			all = append(all, held...)
		}
		if sorted := slices.Sorted(slices.Values(all)); len(slices.Compact(sorted)) < len(all) {
			return all
		}
		return shares
	})
}
