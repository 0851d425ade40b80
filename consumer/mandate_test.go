package consumer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// delayedHome is a Home that owns the queue until it is moved, and has an ownership lease from a given time.
type delayedHome struct {
	Home
	moved bool
	from  time.Time
}

func (h *delayedHome) Here(string) bool    { return !h.moved }
func (h *delayedHome) Mandate(string) bool { return !time.Now().Before(h.from) }

func TestMandate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &delayedHome{from: time.Now().Add(time.Second)}
		m := ownership{home: h, queue: "q"}
		if err := m.awaitOwnership(t.Context()); err != nil || time.Now().Before(h.from) {
			t.Errorf("await returns %v before there is a mandate", err)
		}

		h.from = time.Now().Add(time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := m.awaitOwnership(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("await returns %v when its time is over", err)
		}
		h.moved = true
		if err := m.awaitOwnership(t.Context()); !errors.Is(err, ErrMoved) {
			t.Errorf("await returns %v where another gateway is the home", err)
		}
		if err := (&ownership{home: new(delayedHome)}).awaitOwnership(ctx); err != nil {
			t.Errorf("awaitOwnership returns %v although it has always had a mandate", err)
		}
	})
}
