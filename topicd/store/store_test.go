package store

import (
	"context"
	"os"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"sqsgate/internal/testing/testsize"
)

// abandoning is set for a process whose tests abandon many stores after fatal pebble errors.
const abandoning = "STORE_TEST_ABANDONING"

func TestMain(m *testing.M) {
	if os.Getenv(abandoning) != "" {
		os.Exit(m.Run())
	}
	goleak.VerifyTestMain(m,
		// After a fatal pebble error, a store is abandoned with its goroutines.
		goleak.IgnoreAnyFunction("sqsgate/topicd/store.pebbleLogger.Fatalf"))
}

// putOp writes messages of one partition at the next offsets.
type putOp struct {
	p    *testPartition
	msgs []*Message
	done chan error
}

type testPartition struct {
	topic uint64
	id    uint32
	state State
}

func newPutOp(p *testPartition, msgs ...*Message) *putOp {
	return &putOp{p: p, msgs: msgs, done: make(chan error, 1)}
}

func (o *putOp) Size() int {
	n := 0
	for _, m := range o.msgs {
		n += len(m.Data)
	}
	return n
}

func (*putOp) Room() Room { return RoomData }

func (o *putOp) Apply(b *Batch) {
	for _, m := range o.msgs {
		m.Offset = o.p.state.End
		o.p.state.End++
		b.PutMessage(o.p.topic, o.p.id, m)
		if m.Producer != "" {
			b.PutProducer(o.p.topic, o.p.id, m.Producer, Producer{SeqNo: m.SeqNo, WriteMs: m.WrittenMs})
		}
	}
	b.PutState(o.p.topic, o.p.id, o.p.state)
}

func (o *putOp) Done(err error) { o.done <- err }

func (o *putOp) run(ctx context.Context, s *Store) error {
	if err := s.Submit(ctx, o); err != nil {
		return err
	}
	select {
	case err := <-o.done:
		return err
	case <-s.Failed():
		return s.Err()
	}
}

// funcOp is an op without payload.
type funcOp struct {
	room  Room
	apply func(*Batch)
	done  chan error
}

func (*funcOp) Size() int        { return 0 }
func (o *funcOp) Room() Room     { return o.room }
func (o *funcOp) Apply(b *Batch) { o.apply(b) }
func (o *funcOp) Done(err error) { o.done <- err }

func apply(tb testing.TB, s *Store, f func(*Batch)) {
	tb.Helper()
	op := &funcOp{apply: f, done: make(chan error, 1)}
	if err := s.Submit(tb.Context(), op); err != nil {
		tb.Fatal(err)
	}
	if err := <-op.done; err != nil {
		tb.Fatal(err)
	}
}

func mustOpen(tb testing.TB, o Options) *Store {
	tb.Helper()
	testsize.LimitVirtualTime(tb)

	s, err := Open(o)
	if err != nil {
		tb.Fatal(err)
	}
	return s
}

func memOptions(fs vfs.FS) Options {
	return Options{Dir: "data", FS: fs, MemTableBytes: 256 << 10, CacheBytes: 1 << 20}
}
