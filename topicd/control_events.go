package topicd

import "slices"

// TopicIdentity distinguishes a topic from others that had the same path. Its fields are those of created_at in
// the topic's description.
type TopicIdentity struct {
	PlanStep, TxID uint64
}

func (t *topic) identity() TopicIdentity {
	return TopicIdentity{PlanStep: uint64(t.entry.createdMs), TxID: t.entry.id}
}

// CommitEvent describes one change of a committed offset.
type CommitEvent struct {
	Path      string // absolute
	Topic     TopicIdentity
	Consumer  string
	Partition int64 // whose offset changed
	Old, New  int64
	// Requested is the partition that the request named. It differs from Partition if the commit changed a relative.
	Requested int64
}

// OnCommit calls report for every change of a committed offset, by a read session or by CommitOffset, so that a
// test can check invariants at the server. The calls are made one at a time, in the order of the changes, and before
// each change is durable. Dropping a consumer or a topic is not reported. report must neither block nor call the
// Control.
func (c *Control) OnCommit(report func(CommitEvent)) { c.onCommit.Store(&report) }

// reportCommit reports a commit on p that a request for the partition requested has caused. It runs in the committer.
func (p *partition) reportCommit(consumer string, requested *partition, from, to int64) {
	c := p.topic.srv.opts.Control
	if c == nil || from == to {
		return
	}
	if report := c.onCommit.Load(); report != nil {
		(*report)(CommitEvent{
			Path: p.topic.entry.path, Topic: p.topic.identity(), Consumer: consumer,
			Partition: int64(p.id), Old: from, New: to, Requested: int64(requested.id),
		})
	}
}

// ReadSessionEvent describes the opening of a read session with a consumer.
type ReadSessionEvent struct {
	Path       string // absolute
	Topic      TopicIdentity
	Consumer   string
	Reader     string           // reader_name of the init request
	Partitions []NamedPartition // in the order of the request; empty if it named none
}

// NamedPartition is a partition that a read session named.
type NamedPartition struct {
	ID int64
	// AncestorUnfinished reports whether an ancestor was not committed to its end when the session opened.
	AncestorUnfinished bool
}

// OnReadSession calls report for every topic of every read session with a consumer, before the session's
// InitResponse. report may be called concurrently, and must neither block nor call the Control.
func (c *Control) OnReadSession(report func(ReadSessionEvent)) { c.onReadSession.Store(&report) }

func (c *Control) reportReadSession(consumer, reader string, target readTarget) {
	if c == nil || consumer == "" {
		return
	}
	report := c.onReadSession.Load()
	if report == nil {
		return
	}
	t := target.topic
	event := ReadSessionEvent{Path: t.entry.path, Topic: t.identity(), Consumer: consumer, Reader: reader}
	unfinished := func(p *partition) bool { return !p.ended(consumer) }
	for _, id := range target.partitions {
		ancestors := t.partition(int64(id)).ancestors()
		event.Partitions = append(event.Partitions, NamedPartition{ID: int64(id), AncestorUnfinished: slices.ContainsFunc(ancestors, unfinished)})
	}
	(*report)(event)
}
