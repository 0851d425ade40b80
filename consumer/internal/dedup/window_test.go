package dedup

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

type counter float64

func (c *counter) Add(n float64) { *c += counter(n) }

// inWindow runs test in virtual time with a window that has a budget of the given bytes.
func inWindow(t *testing.T, bytes int64, test func(*testing.T, *Window)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		budget := NewBudget(bytes, slog.New(slog.DiscardHandler))
		w := NewWindow(Options{Budget: budget, Partitions: 20, Throttled: new(counter), Dropped: new(counter)})
		defer w.Close()
		test(t, w)
	})
}

func entryAt(key Key, offset int64, age time.Duration) Entry {
	return Entry{Key: key, Offset: offset, Time: time.Now().Add(-age).UnixMilli()}
}

func reserve(t *testing.T, w *Window, key Key) Reservation {
	t.Helper()
	reservations, err := w.Reserve(t.Context(), []Key{key})
	testcheck.Must(t, err)
	return reservations[0]
}

func wantNew(t *testing.T, w *Window, key Key) {
	t.Helper()
	if r := reserve(t, w, key); r.Duplicate {
		t.Fatalf("the key is a duplicate of %+v", r.First)
	}
}

func wantDuplicate(t *testing.T, w *Window, key Key, offset int64) {
	t.Helper()
	if r := reserve(t, w, key); !r.Duplicate || r.First.Offset != offset {
		t.Fatalf("got %+v, want a duplicate of offset %d", r, offset)
	}
}

func TestEntryLastsFiveMinutesFromItsAcknowledgement(t *testing.T) {
	inWindow(t, 0, func(t *testing.T, w *Window) {
		key := numberedID(1)
		wantNew(t, w, key)
		testcheck.Elapse(time.Minute)
		w.Complete(key, Position{Offset: 7})
		testcheck.Elapse(Interval - time.Millisecond)
		wantDuplicate(t, w, key, 7)
		testcheck.Elapse(time.Millisecond) // The duplicate has not prolonged it.
		wantNew(t, w, key)
	})
}

func TestAddedEntryLastsFiveMinutesFromItsTime(t *testing.T) {
	inWindow(t, 0, func(t *testing.T, w *Window) {
		key := numberedID(1)
		w.Add(entryAt(key, 7, Interval-time.Second))
		w.Add(entryAt(key, 8, 0)) // It replaces nothing.
		w.Add(entryAt(numberedID(2), 9, Interval))
		if n := w.Len(); n != 1 {
			t.Errorf("the window has %d entries, want 1", n)
		}
		wantDuplicate(t, w, key, 7)
		testcheck.Elapse(time.Second)
		w.Expire()
		if n := w.Len(); n != 0 {
			t.Errorf("the window has %d entries after they have expired", n)
		}
		wantNew(t, w, key)
	})
}

func TestSendWaitsForAReservedKey(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*Window, Key)
		want Reservation
	}{
		"stored":  {func(w *Window, key Key) { w.Complete(key, Position{1, 7}) }, Reservation{Duplicate: true, First: Position{1, 7}}},
		"unknown": {(*Window).Cancel, Reservation{}},
	} {
		t.Run(name, func(t *testing.T) {
			inWindow(t, 0, func(t *testing.T, w *Window) {
				key := numberedID(1)
				wantNew(t, w, key)
				second := make(chan Reservation, 1)
				go func() { second <- reserve(t, w, key) }()
				testcheck.Elapse(time.Hour)
				if len(second) > 0 {
					t.Fatal("the second send did not wait")
				}
				c.end(w, key)
				c.want.Key = key
				if got := <-second; got != c.want {
					t.Errorf("the second send got %+v, want %+v", got, c.want)
				}
			})
		})
	}
}

func TestFailedReserveLeavesNothingReserved(t *testing.T) {
	inWindow(t, 0, func(t *testing.T, w *Window) {
		keys := []Key{{1}, {2}, {3}}
		wantNew(t, w, keys[2])
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := w.Reserve(ctx, keys); !errors.Is(err, ErrReserved) {
			t.Fatalf("got %v, want ErrReserved", err)
		}
		wantNew(t, w, keys[0])
		wantNew(t, w, keys[1])
	})
}

// A journal holds only a prefix of each key, and a partition often loads a message before its send has completed.
func TestEntryThatIsAddedDuringItsSend(t *testing.T) {
	key := Key{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}
	for name, c := range map[string]struct {
		end    func(*Window)
		offset int64
	}{
		"the send is stored": {func(w *Window) { w.Complete(key, Position{Offset: 8}) }, 8},
		"the send fails":     {func(w *Window) { w.Cancel(key) }, 7},
	} {
		t.Run(name, func(t *testing.T) {
			inWindow(t, 0, func(t *testing.T, w *Window) {
				wantNew(t, w, key)
				w.Add(entryAt(Key{1, 2, 3, 4, 5, 6, 7, 8}, 7, 0))
				c.end(w)
				wantDuplicate(t, w, key, c.offset)
				if n := w.Len(); n != 1 {
					t.Errorf("the window has %d entries, want 1", n)
				}
			})
		})
	}
}

func TestSendsWaitForMissingPartitions(t *testing.T) {
	inWindow(t, 0, func(t *testing.T, w *Window) {
		key := numberedID(1)
		w.Expect(0)
		w.Expect(1)
		w.Loaded(0)
		if got := w.Missing(); !slices.Equal(got, []int64{1}) {
			t.Errorf("the partitions %v are missing, want 1", got)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := w.Reserve(ctx, []Key{key}); !errors.Is(err, ErrIncomplete) {
			t.Errorf("got %v, want ErrIncomplete", err)
		}
		time.AfterFunc(time.Second, func() {
			w.Add(entryAt(key, 7, 0))
			w.Loaded(1)
		})
		wantDuplicate(t, w, key, 7)

		w.Expect(0)
		time.AfterFunc(time.Second, w.Close)
		if err := w.AwaitComplete(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("got %v, want ErrClosed", err)
		}
	})
}

func TestThrottledKeysAreNotReserved(t *testing.T) {
	inWindow(t, 100*bytesPerID, func(t *testing.T, w *Window) {
		for n := range 100 {
			key := numberedID(n)
			_, err := w.Reserve(t.Context(), []Key{key})
			if errors.Is(err, ErrThrottled) {
				wantDuplicate(t, w, numberedID(0), 0)
				testcheck.Elapse(Interval + time.Minute)
				wantNew(t, w, key)
				return
			}
			testcheck.Must(t, err)
			w.Complete(key, Position{Offset: int64(n)})
		}
		t.Error("a burst has filled the whole budget")
	})
}

func TestMarkClearsTheEntriesBelowIt(t *testing.T) {
	inWindow(t, 0, func(t *testing.T, w *Window) {
		w.Add(entryAt(numberedID(1), 6, 0))
		w.Add(entryAt(numberedID(2), 7, 0))
		if !w.RaiseMark(0, 7) || w.RaiseMark(0, 3) {
			t.Error("RaiseMark does not report whether the mark was lower")
		}
		wantDuplicate(t, w, numberedID(2), 7)
		wantNew(t, w, numberedID(1))
		w.Complete(numberedID(1), Position{Offset: 8})
		wantDuplicate(t, w, numberedID(1), 8)
	})
}
