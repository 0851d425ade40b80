package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"sqsgate/internal/ydb"
)

// A search joins a running read of the partition only if that read goes back at most shareSpan further than needed.
// Otherwise a search of the last few seconds could wait for a read of several hours.
const shareSpan = 30 * time.Second

// toTheEnd is the value of stretch.upto for a read up to the end offset that the partition has when the
// read begins.
const toTheEnd = -1

var (
	errScanDropped = fmt.Errorf("the scan was abandoned: %w", context.Canceled)
	errBeyondEnd   = fmt.Errorf("%w: the partition ends before an offset that it had", errProtocol)
)

// markScan reads a partition to find the highest sequence number that each lane (idempotent producer)
// has stored. All searches of a pool share it, so that each message is read once. Its reads and
// findings are kept for detachedTimeout after the last search has ended.
type markScan struct {
	topic     *topic
	partition int64
	topicID   string // see Map.topicID

	mu      sync.Mutex
	marks   map[string]int64 // highest sequence numbers, keyed by laneName
	covered coverage
	newest  landmark    // the newest message seen that was written through Lanes
	reads   []*markRead // in progress
	// Reads that go to the partition's end are numbered as they begin, so that a search can tell whether s.end is
	// recent enough. tails is the latest number, and endOf is the number of the read that set s.end.
	tails, endOf int
	end          int64
	final        bool // s.end was read after the partition had become inactive
	searches     int
	idle         *time.Timer // drops the scan once it is unused; nil until the first search has ended
	dropped      bool
}

// landmark is the offset and write time of a message written through Lanes. Its write time is reliable, because Lanes
// uses no transactions. The zero value means none.
type landmark struct{ offset, millis int64 }

// markRead is one read of an offset range, in search of producers' highest sequence numbers.
type markRead struct {
	stretch
	cancel context.CancelFunc
	done   chan struct{} // closed once the read's results are recorded and err is set
	err    error
}

// joinScan returns the reader that all searches of a partition share. The caller must call leave.
func (t *topic) joinScan(partition int64) *markScan {
	t.mu.Lock()
	defer t.mu.Unlock()
	topicID := ""
	if t.current != nil {
		topicID = t.current.topicID
	}
	s := t.scans[partition]
	if s != nil && s.topicID != topicID {
		s.drop()
	}
	for s == nil || !s.join() {
		s = &markScan{topic: t, partition: partition, topicID: topicID, marks: make(map[string]int64)}
		t.scans[partition] = s
	}
	return s
}

// join registers a search as a user of this shared partition reader. It returns false if the reader was dropped.
func (s *markScan) join() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dropped {
		return false
	}
	s.searches++
	return true
}

func (s *markScan) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.searches--
	switch {
	case s.searches > 0 || s.dropped:
	case s.idle == nil:
		s.idle = time.AfterFunc(detachedTimeout, s.dropIfIdle)
	default:
		s.idle.Reset(detachedTimeout)
	}
}

func (s *markScan) dropIfIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.searches == 0 {
		s.dropLocked()
	}
}

// drop ends the reads and discards the findings. Later searches use a new scan.
func (s *markScan) drop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropLocked()
}

func (s *markScan) dropLocked() {
	s.dropped = true
	s.marks = nil
	s.covered = nil
	for _, r := range s.reads {
		r.cancel()
	}
	if s.idle != nil {
		s.idle.Stop()
	}
}

// advance fills in the result of the search q and returns nil if all offsets that q needs have been read. Otherwise
// it returns a read in progress, which the caller must wait for.
func (s *markScan) advance(q *search, name string) (*markRead, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dropped {
		return nil, errScanDropped
	}
	if q.scan != s {
		q.scan = s
		q.tailsBefore = s.tails
		q.end = toTheEnd
	}
	endIsCurrent := s.endOf > q.tailsBefore || (q.inactive && s.final)
	if q.end == toTheEnd && endIsCurrent {
		q.end = s.end
	}
	since := q.start()
	floor := max(q.floor, q.first)
	want := stretch{max(floor, s.covered.end(since)), toTheEnd, since}
	if q.end != toTheEnd {
		gap, found := s.covered.gap(stretch{floor, q.end, since})
		if !found {
			q.mark = max(q.mark, s.marks[name])
			return nil, nil
		}
		want = gap
	}
	for _, r := range s.reads {
		if r.since >= since-shareSpan.Milliseconds() {
			return r, nil
		}
	}
	return s.begin(want, q.inactive), nil
}

// begin starts to read an offset range in the background. mu is held, and the caller has called Pool.enter.
func (s *markScan) begin(want stretch, inactive bool) *markRead {
	pool := s.topic.pool
	ctx, cancel := context.WithCancel(context.Background())
	r := &markRead{stretch: want, cancel: cancel, done: make(chan struct{})}
	s.reads = append(s.reads, r)
	if want.upto == toTheEnd {
		s.tails++
	}
	tail := s.tails
	newest := s.newest
	pool.running.spawn(func() {
		select {
		case <-pool.closing:
			cancel()
		case <-r.done:
		}
	})
	pool.running.spawn(func() {
		defer close(r.done)
		defer cancel()
		var found findings
		found, r.err = s.read(ctx, want, newest)
		s.finish(r, found, tail, inactive)
	})
	return r
}

// findings are the result of a read, which is partial after an error.
type findings struct {
	marks       map[string]int64
	upto        int64   // the offset at which the read ended
	run         stretch // the last range of consecutive offsets that was read
	first, last landmark
}

// read scans a range of the partition. It records every message that the server sends, even those older
// than requested, because a cluster charges the read quota for whole storage blobs anyway.
func (s *markScan) read(ctx context.Context, want stretch, newest landmark) (findings, error) {
	found := findings{marks: make(map[string]int64), run: stretch{since: allTimes}}
	partition := "/" + strconv.FormatInt(s.partition, 10)
	var producer, name string // of the previous message
	visit := func(m *ydb.Message) {
		if m.ProducerID != producer {
			producer = strings.Clone(m.ProducerID) // The ID shares memory with the response.
			name = laneName(producer, partition)
		}
		if name != "" {
			found.marks[name] = max(found.marks[name], m.SeqNo)
		}
		if strings.HasSuffix(name, "/") { // Lanes only: a Sequence's producer ID could be confused with another application's.
			found.last = landmark{m.Offset, m.WriteTime}
			found.first = cmp.Or(found.first, found.last)
		}
		if m.Offset != found.run.upto {
			found.run.from = m.Offset
		}
		found.run.upto = m.Offset + 1
	}
	topics := s.topic.pool.topics
	source := ydb.SourceOf(topics, s.topic.path, s.partition).Within(ydb.SharedReadBound(topics))
	since := time.UnixMilli(want.since)
	var err error
	found.upto = want.upto
	switch {
	case want.upto == toTheEnd:
		found.upto, err = source.ToEnd(ctx, want.from, since, visit)
	case newest.offset >= want.upto && newest.millis >= want.since:
		err = source.Below(ctx, want.from, since, want.upto, visit)
	default:
		err = source.Around(ctx, want.from, since, want.upto, visit)
	}
	if err != nil {
		found.upto = found.run.upto
	}
	return found, err
}

// finish merges the results of a read into the shared state. tailsAtStart is the value of s.tails when the read began,
// and inactiveAtStart says whether the partition was inactive then.
func (s *markScan) finish(r *markRead, found findings, tailsAtStart int, inactiveAtStart bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads = slices.DeleteFunc(s.reads, func(other *markRead) bool { return other == r })
	if r.err == nil && found.upto < r.from {
		r.err = errBeyondEnd
	}
	if staleOffsets(r.err) {
		s.dropLocked()
	}
	if s.dropped {
		return
	}
	for name, mark := range found.marks {
		s.marks[name] = max(s.marks[name], mark)
	}
	if found.last.offset > s.newest.offset {
		s.newest = found.last
	}
	s.covered.add(found.run)
	s.covered.add(stretch{0, found.first.offset, found.first.millis + 1}) // Lower offsets cannot have a later write time.
	s.covered.add(stretch{r.from, found.upto, r.since})
	if r.err == nil && r.upto == toTheEnd && tailsAtStart > s.endOf {
		s.end = found.upto
		s.endOf = tailsAtStart
		s.final = inactiveAtStart
	}
}

// staleOffsets reports whether a read's error suggests that the remembered offsets belong to a deleted topic.
func staleOffsets(err error) bool {
	return err != nil && (errors.Is(err, errBeyondEnd) || !retryable(err))
}
