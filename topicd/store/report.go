package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
)

// Report summarizes the contents of a store.
type Report struct {
	Topics     int // topics that were written to
	Partitions int // partitions that were written to
	Messages   int64
	Bytes      int64 // total size of the messages' data
}

// Verify checks the store in o.Dir as Open does, verifies every file and reads every message. It
// writes nothing, so the directory may be read-only. It fails with ErrLocked while the store is
// open, and with fs.ErrNotExist if the directory holds no store.
func Verify(ctx context.Context, o Options) (Report, error) {
	return verifyThen(ctx, o, func(*Store) error { return nil })
}

// verifyThen is like Verify, and calls then if the store is intact.
func verifyThen(ctx context.Context, o Options, then func(*Store) error) (Report, error) {
	o.VerifyBytes = math.MaxInt64
	s, err := newStore(o)
	if err != nil {
		return Report{}, err
	}
	if s.lock, err = lockDir(s.opts.FS, o.Dir, syscall.LOCK_SH); err != nil {
		return Report{}, err
	}
	var report Report
	err = s.guard(func() error {
		if err := s.inspect(func() error { return s.count(ctx, &report) }); err != nil {
			return err
		}
		return then(s)
	})
	if err := errors.Join(err, s.lock.Close()); err != nil {
		return Report{}, err
	}
	return report, nil
}

// count reads every message and adds it to the report.
func (s *Store) count(ctx context.Context, report *Report) error {
	topics, err := s.topics()
	if err != nil {
		return err
	}
	for _, topic := range topics {
		states, err := s.States(topic)
		if err != nil {
			return err
		}
		for _, part := range slices.Sorted(maps.Keys(states)) { // so that every run reports the same error
			if err := s.readAll(ctx, topic, part, states[part], report); err != nil {
				return err
			}
			report.Partitions++
		}
		if len(states) > 0 {
			report.Topics++
		}
	}
	return nil
}

// verifyStep is how many bytes of a partition are read at a time.
const verifyStep = 4 << 20

func (s *Store) readAll(ctx context.Context, topic uint64, part uint32, st State, report *Report) error {
	var msgs []*Message
	for next := st.Start; next < st.End; {
		if err := ctx.Err(); err != nil {
			return err
		}
		var err error
		if msgs, err = s.Read(msgs[:0], topic, part, next, st.End, verifyStep); err != nil {
			return err
		}
		for _, m := range msgs {
			if m.Offset != next {
				break
			}
			next++
			report.Messages++
			report.Bytes += int64(len(m.Data))
		}
		if len(msgs) == 0 || msgs[len(msgs)-1].Offset != next-1 {
			return &corruptError{File: s.opts.Dir, Err: fmt.Errorf("topic %d partition %d lacks the message at offset %d, although it ends at %d", topic, part, next, st.End)}
		}
	}
	return nil
}

// topics returns the numbers of all topics that have anything in the database.
func (s *Store) topics() ([]uint64, error) {
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{spaceTopic}, UpperBound: []byte{spaceTopic + 1}})
	if err != nil {
		return nil, openError(s.opts.FS, s.opts.Dir, err)
	}
	var topics []uint64
	for ok := it.First(); ok; {
		topic := binary.BigEndian.Uint64(it.Key()[1:])
		topics = append(topics, topic)
		_, next := topicSpan(topic)
		ok = it.SeekGE(next)
	}
	if err := errors.Join(it.Error(), it.Close()); err != nil {
		return nil, openError(s.opts.FS, s.opts.Dir, err)
	}
	return topics, nil
}
