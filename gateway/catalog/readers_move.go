package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"golang.org/x/sync/errgroup"

	"sqsgate/internal/ydb"
)

// Since YDB 25.1.2, CommitOffset also commits a partition's ancestors to their ends, and resets its descendants. Earlier
// versions change only that partition, and cannot move back in a split partition that is committed to its end.
//
// So a reader is first moved in the partitions from which it is to read next, the frontier. On a later version, each such
// call takes a whole lineage from its old offsets to its new ones. Only an earlier version leaves any relatives to be moved
// afterwards. An interrupted move thus never passes a message that neither the old nor the new offsets pass.

// concurrentCommits bounds the CommitOffset calls of one move.
const concurrentCommits = 8

var (
	// ErrConnected means that a read session holds a partition, and would go on from its own offset.
	ErrConnected = errors.New("the reader is connected; stop all its instances first")
	// ErrNoRewind means that the server has refused to move a reader back.
	ErrNoRewind = errors.New("before 25.1.2, YDB cannot move a reader back into a split partition that it has finished; " +
		"seek to a time after the split, or read with a new consumer; a reader with stored positions needs its name, so drop it and add it again")
	// ErrPartlyMoved marks an error after which some of a reader's offsets may have changed.
	ErrPartlyMoved = errors.New("the change was interrupted, and may have moved the reader in only some partitions; " +
		"keep the reader stopped, and repeat the change")

	errMovedElsewhere = errors.New("another client has moved the reader meanwhile")
)

// Offsets holds the offset of a reader's next message, for each partition of a topic.
type Offsets map[int64]int64

// Unfinished returns an ancestor of p in which the offsets leave messages to be read, or nil.
func (o Offsets) Unfinished(d *ydb.Description, p *ydb.Partition) *ydb.Partition {
	for _, id := range d.Ancestors(p.ID) {
		if ancestor := d.Partition(id); max(o[id], ancestor.Start) < ancestor.End {
			return ancestor
		}
	}
	return nil
}

// DescribeStopped returns a reader's offsets, or ErrConnected.
func (r *Readers) DescribeStopped(ctx context.Context, reader string) (*ydb.Description, error) {
	d, err := r.catalog.DescribeConsumer(ctx, &r.Queue, reader)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(d.Partitions, func(p ydb.Partition) bool { return p.Reader != "" }); i >= 0 {
		return nil, fmt.Errorf("%w (%.100q holds partition %d)", ErrConnected, d.Partitions[i].Reader, d.Partitions[i].ID)
	}
	return d, nil
}

// Move commits a reader to new offsets. d is a result of DescribeStopped, and from has the reader's next messages.
//
// A start time that would hide messages at the new offsets is removed last, so that an interrupted move reveals no others.
func (r *Readers) Move(ctx context.Context, reader string, d *ydb.Description, from, to Offsets) error {
	m := move{readers: r, reader: reader, d: d, to: to}
	err := m.run(ctx)

	goesBack := slices.ContainsFunc(d.Partitions, func(p ydb.Partition) bool { return to[p.ID] < from[p.ID] })
	if err == nil && !d.ReadFrom.IsZero() && (goesBack || d.ReadFrom.After(r.catalog.ServerTime())) {
		change := &Ydb_Topic.AlterTopicRequest{Path: r.Queue.Topic, AlterConsumers: []*Ydb_Topic.AlterConsumer{ydb.ClearReadFrom(reader)}}
		_, err = r.catalog.server.Alter(ctx, change)
	}
	if err != nil && m.began {
		return fmt.Errorf("%w: %w", ErrPartlyMoved, err)
	}
	return err
}

// move is the state of one call of Readers.Move.
type move struct {
	readers *Readers
	reader  string
	d       *ydb.Description // the latest one
	to      Offsets
	began   bool // an offset may have changed
}

func (m *move) run(ctx context.Context) error {
	if err := m.commit(ctx, m.partitions(m.leadsChange)); err != nil {
		return err
	}

	// On a later version, a commit behind the frontier would reset the frontier, and one beyond it would skip messages.
	if len(m.partitions(func(p *ydb.Partition) bool { return m.inFrontier(p) && m.differs(p) })) > 0 {
		return errMovedElsewhere
	}
	if err := m.commit(ctx, m.partitions(m.differs)); err != nil {
		return err
	}
	if len(m.partitions(m.differs)) > 0 {
		return errMovedElsewhere
	}
	return nil
}

func (m *move) partitions(selected func(*ydb.Partition) bool) (found []*ydb.Partition) {
	for i := range m.d.Partitions {
		if p := &m.d.Partitions[i]; selected(p) {
			found = append(found, p)
		}
	}
	return found
}

// target returns the new offset in p, whose start may have advanced since the offsets were chosen.
func (m *move) target(p *ydb.Partition) int64 { return max(m.to[p.ID], p.Start) }

func (m *move) waits(p *ydb.Partition) bool { return m.to.Unfinished(m.d, p) != nil }

func (m *move) inFrontier(p *ydb.Partition) bool {
	return !m.waits(p) && (p.Active || m.target(p) < p.End)
}

// differs reports whether p needs a commit. A partition that waits for an ancestor is never moved forwards.
func (m *move) differs(p *ydb.Partition) bool {
	at := p.FirstUncommitted()
	return at > m.target(p) || (at < m.target(p) && !m.waits(p))
}

// leadsChange reports whether p is in the frontier, and it or one of its relatives needs a commit.
func (m *move) leadsChange(p *ydb.Partition) bool {
	lineage := slices.Concat([]int64{p.ID}, m.d.Ancestors(p.ID), m.d.Descendants(p.ID))
	return m.inFrontier(p) && slices.ContainsFunc(lineage, func(id int64) bool { return m.differs(m.d.Partition(id)) })
}

// reopens reports whether the move goes back into a split partition that the reader has finished.
func (m *move) reopens(p *ydb.Partition) bool {
	return !p.Active && p.Committed == p.End && m.target(p) < p.End
}

// commit moves the reader in some partitions, and describes the result. It begins with a commit that an earlier version
// would refuse, so that such a version changes nothing.
func (m *move) commit(ctx context.Context, partitions []*ydb.Partition) (err error) {
	if len(partitions) == 0 {
		return nil
	}
	first := partitions[max(0, slices.IndexFunc(partitions, m.reopens))]
	err = m.commitOne(ctx, first)
	if ydb.Is(err, Ydb.StatusIds_BAD_REQUEST) && m.reopens(first) {
		return fmt.Errorf("%w (%w)", ErrNoRewind, err)
	}
	m.began = m.began || !ydb.Denied(err)
	if err != nil {
		return err
	}

	var others errgroup.Group
	others.SetLimit(concurrentCommits)
	for _, p := range partitions {
		if p != first {
			others.Go(func() error { return m.commitOne(ctx, p) })
		}
	}
	if err := others.Wait(); err != nil {
		return err
	}
	m.d, err = m.readers.DescribeStopped(ctx, m.reader)
	return err
}

func (m *move) commitOne(ctx context.Context, p *ydb.Partition) error {
	return m.readers.catalog.server.Commit(ctx, m.readers.Queue.Topic, m.reader, p.ID, m.target(p))
}
