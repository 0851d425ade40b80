package journal

import (
	"context"
	"maps"
	"sync"

	"github.com/ydb-platform/ydb-go-genproto/Ydb_Topic_V1"

	"sqsgate/internal/ydb"
)

// Scan reads a journal partition for many keys that are opened at about the same time. Each
// of them has its records all over it, and would read all of it alone. It holds what was
// read for those that have joined and not been opened yet. It may be used by several goroutines and
// starts none.
type Scan struct {
	topics    Ydb_Topic_V1.TopicServiceClient
	path      string
	partition int64

	mu     sync.Mutex
	joined map[string]Key // by producer

	// turn is held by the goroutine that reads, and guards what follows.
	turn  chan struct{}
	folds map[string]*scanned // by producer
	next  int64               // the first offset that the folds lack
}

// scanned is what was read of a key.
type scanned struct {
	fold fold
	last int64 // the offset of its last record
	err  error
}

func newScanned(key Key) *scanned {
	return &scanned{fold: fold{key: key, replay: Replay{SnapshotOffset: -1}}}
}

// NewScan makes a Scan of one partition of a journal topic.
func NewScan(topics Ydb_Topic_V1.TopicServiceClient, path string, partition int64) *Scan {
	return &Scan{
		topics: topics, path: path, partition: partition,
		joined: make(map[string]Key), turn: make(chan struct{}, 1), folds: make(map[string]*scanned),
	}
}

// Join says that a key is about to be opened: from now on others read for it, too. Leave must
// follow.
func (s *Scan) Join(key Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.joined[key.Producer()] = key
}

// Leave says that a key is open, or will not be.
func (s *Scan) Leave(key Key) {
	s.mu.Lock()
	delete(s.joined, key.Producer())
	s.mu.Unlock()
	select {
	case s.turn <- struct{}{}:
		s.mu.Lock()
		s.drop()
		s.mu.Unlock()
		<-s.turn
	default: // the goroutine that reads drops the fold when it leaves
	}
}

// drop forgets the folds of keys that have left. mu and turn are held.
func (s *Scan) drop() {
	for producer := range s.folds {
		if _, stays := s.joined[producer]; !stays {
			delete(s.folds, producer)
		}
	}
}

// take reads up to the offset upto and returns the fold of a key that has joined, once. False:
// the caller has to read for itself, since another owner has written behind upto, or what was
// read makes no sense, which may be because records were removed meanwhile.
func (s *Scan) take(ctx context.Context, key Key, upto int64) (f fold, ok bool, err error) {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return fold{}, false, ctx.Err()
	}
	producer := key.Producer()
	fresh := s.lacking()
	if s.folds[producer] == nil {
		if fresh[producer] == nil {
			return fold{}, false, nil
		}
		if err := s.catchUp(ctx, fresh); err != nil {
			return fold{}, false, err
		}
	}
	if upto >= s.next {
		if err := s.read(ctx, s.next, upto, s.folds, &s.next); err != nil {
			return fold{}, false, err
		}
	}
	found := s.folds[producer]
	delete(s.folds, producer)
	s.mu.Lock()
	delete(s.joined, producer)
	s.mu.Unlock()
	if found.last != upto || found.err != nil || found.fold.finish() != nil {
		return fold{}, false, nil
	}
	return found.fold, true, nil
}

// lacking makes folds for the keys that have joined and have none, and drops those of keys
// that have left.
func (s *Scan) lacking() map[string]*scanned {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop()
	fresh := make(map[string]*scanned)
	for producer, key := range s.joined {
		if s.folds[producer] == nil {
			fresh[producer] = newScanned(key)
		}
	}
	return fresh
}

// catchUp reads for fresh what the folds have already, and adds them.
func (s *Scan) catchUp(ctx context.Context, fresh map[string]*scanned) error {
	from, err := committed(ctx, s.topics, s.path, s.partition)
	if err != nil {
		return err
	}
	if len(s.folds) == 0 {
		s.next = from
	}
	if from < s.next {
		if err := s.read(ctx, from, s.next-1, fresh, new(int64)); err != nil {
			return err
		}
	}
	maps.Copy(s.folds, fresh)
	return nil
}

// read folds the records of [from, upto]; next follows it.
func (s *Scan) read(ctx context.Context, from, upto int64, folds map[string]*scanned, next *int64) error {
	return readRecords(ctx, s.topics, s.path, s.partition, from, upto, func(m *ydb.Message) bool {
		if found := folds[m.ProducerID]; found != nil {
			found.add(m)
		}
		*next = m.Offset + 1
		return true
	})
}

func (s *scanned) add(m *ydb.Message) {
	if s.last = m.Offset; s.err == nil {
		s.err = s.fold.add(m.Offset, m.Data)
	}
}
