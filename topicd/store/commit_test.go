package store

import (
	"errors"
	"testing"
	"testing/synctest"

	"sqsgate/internal/testing/testcheck"
)

// The store fails during one round, while further ops are queued. An op without a result would hang its caller, and a
// later op that is applied would follow a gap.
func TestFailureEndsEveryOp(t *testing.T) {
	cause := errors.New("broken")
	for name, fail := range map[string]func(*Store, *Batch){
		"the batch fails":          func(_ *Store, b *Batch) { b.err = cause },
		"a background write fails": func(s *Store, _ *Batch) { s.fail(cause) },
	} {
		for medium, options := range map[string]Options{"disk": memOptions(disk(t, nil)), "memory": {Dir: "memory", MemoryBytes: 64 << 20}} {
			t.Run(name+"/"+medium, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := mustOpen(t, options)
					defer func() {
						_ = s.Close()    // It reports the failure, and abandons pebble.
						_ = s.db.Close() // This ends pebble's goroutines.
					}()
					newOp := func(apply func(*Batch)) *funcOp { return &funcOp{apply: apply, done: make(chan error, 2)} }
					forbidden := func(*Batch) { t.Error("an op was applied after the failure") }

					queued := []*funcOp{newOp(forbidden), newOp(forbidden)}
					failing := newOp(func(b *Batch) {
						for _, op := range queued {
							if err := s.Submit(t.Context(), op); err != nil {
								t.Error(err)
							}
						}
						b.PutState(1, 0, State{End: 1})
						fail(s, b)
					})
					testcheck.Must(t, s.Submit(t.Context(), failing))
					synctest.Wait()

					for i, op := range append(queued, failing) {
						if n := len(op.done); n != 1 {
							t.Errorf("op %d has %d results, want 1", i, n)
						} else if err := <-op.done; !errors.Is(err, cause) {
							t.Errorf("op %d ended with %v, want the store's failure", i, err)
						}
					}
					if err := s.Submit(t.Context(), newOp(forbidden)); !errors.Is(err, cause) {
						t.Errorf("a later Submit returned %v, want the store's failure", err)
					}
				})
			})
		}
	}
}
