package partition

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

func TestChangefeedRejectsWritesAtOnce(t *testing.T) {
	withRig(t, false, 1, 1, func(r *rig, p *Pool) {
		feed := Topic{Path: "/local/table/feed"}
		if err := r.control.CreateChangefeed(feed.Path, 1); err != nil {
			r.t.Fatal(err)
		}
		began := time.Now()
		if got := one(r.t.Context(), p, feed, "", "a"); !errors.Is(got.Err, ErrReadOnly) {
			r.t.Errorf("a send has %v", got.Err)
		}
		s := p.Sequence(feed.Path, "moves")
		defer s.Close()
		var rejected *RejectedError
		if err := s.Write(r.t.Context(), batchOf(7, 2, false)); !errors.As(err, &rejected) || rejected.Number != 7 || !errors.Is(err, ErrReadOnly) {
			r.t.Errorf("a move has %v", err)
		}
		if took := time.Since(began); took > 0 {
			r.t.Errorf("it took %v", took)
		}
	})
}

// A node may not know a new topic yet, although it can be described.
func TestSchemeErrorOfDescribedTopic(t *testing.T) {
	for _, tt := range []struct {
		text  string
		lasts time.Duration
		want  error
	}{
		{"no path 'local/q'", 8 * time.Second, nil},
		{"other words", 2 * time.Second, nil},
		{"other words", time.Minute, ErrReadOnly},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScripted(Info{ID: 0, Active: true})
			began := time.Now()
			s.onOpen = func(int64) error {
				if time.Since(began) < tt.lasts {
					return ydbError{Ydb.StatusIds_SCHEME_ERROR, tt.text}
				}
				return nil
			}
			p := newPool(t, s, Options{})
			defer closePool(t, p)
			if got := one(t.Context(), p, standard, "", "a"); !errors.Is(got.Err, tt.want) {
				t.Errorf("%q for %v: got %v, want %v", tt.text, tt.lasts, got.Err, tt.want)
			}
		})
	}
}
