package partition

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
)

func TestMapIsDescribedOnceAndRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripted(Info{ID: 0, Active: true})
		p := newPool(t, s, Options{MapAge: time.Minute})
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() {
				if _, err := p.Map(t.Context(), standard.Path); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		s.check(t, one(t.Context(), p, standard, "", "a"), "a")
		if s.describes != 1 {
			t.Errorf("%d describe calls", s.describes)
		}
		// A manually added partition appears one use after MapAge has passed.
		s.mu.Lock()
		s.addPart(Info{ID: 1, Active: true})
		s.mu.Unlock()
		testcheck.Sleep(61 * time.Second)
		for _, want := range []int{1, 2, 2} {
			m, err := p.Map(t.Context(), standard.Path)
			if err != nil {
				t.Fatal(err)
			}
			if got := len(m.Active()); got != want {
				t.Errorf("%d active partitions, want %d", got, want)
			}
			synctest.Wait()
		}
		if s.describes != 2 {
			t.Errorf("%d describe calls", s.describes)
		}
		closePool(t, p)
	})
}

// A writer can hold the map of a topic entry that the pool has replaced since.
func TestRefreshWithTheMapOfAnEarlierEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(t, newScripted(Info{ID: 0, Active: true}), Options{})
		defer closePool(t, p)
		earlier, err := p.Map(t.Context(), standard.Path)
		if err != nil {
			t.Fatal(err)
		}
		p.Forget(standard.Path)
		if m, err := p.topic(standard.Path).refresh(t.Context(), earlier); m == nil || err != nil {
			t.Errorf("got the map %v and the error %v, want a map", m, err)
		}
	})
}

// An inconsistent list of partitions, such as one taken during a split, is fetched again until it
// is consistent.
func TestBrokenMapIsFetchedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripted(Info{ID: 0, Active: true, To: []byte{0x80}})
		p := newPool(t, s, Options{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if r := one(ctx, p, standard, "g", "a"); !errors.Is(r.Err, ErrUnavailable) {
			t.Errorf("got %v", r.Err)
		}
		go func() {
			testcheck.Sleep(time.Second)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.addPart(Info{ID: 1, Active: true, From: []byte{0x80}})
		}()
		s.check(t, one(t.Context(), p, standard, "g", "b"), "b")
		closePool(t, p)
	})
}

// A session that is denied after it has written is reopened, because its token may have expired.
// One that is denied from the start is not.
func TestAgedSessionIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripted(Info{ID: 0, Active: true})
		p := newPool(t, s, Options{})
		s.check(t, one(t.Context(), p, standard, "g", "a"), "a")
		denied := 0
		s.mu.Lock()
		s.onWrite = func(string, *Ydb_Topic.StreamWriteMessage_WriteRequest) fate {
			denied++
			if denied == 1 {
				return fate{before: errDenied}
			}
			return fate{}
		}
		s.mu.Unlock()
		s.check(t, one(t.Context(), p, standard, "g", "b"), "b")
		s.mu.Lock()
		s.onWrite = func(string, *Ydb_Topic.StreamWriteMessage_WriteRequest) fate { return fate{before: errDenied} }
		s.mu.Unlock()
		if r := one(t.Context(), p, standard, "g", "c"); !errors.Is(r.Err, ErrDenied) {
			t.Errorf("got %v", r.Err)
		}
		closePool(t, p)
	})
}

// A topic is dropped and recreated with fewer partitions. Messages in flight to a removed partition
// fail, and later ones are routed by the new map.
func TestVanishedPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mid := []byte{0x80}
		s := newScripted(Info{ID: 0, Active: true, To: mid}, Info{ID: 1, Active: true, From: mid})
		p := newPool(t, s, Options{})
		const group = "message_group_id_2" // of partition 1
		vanishing := openWriter(t, p, standard, 1)
		s.check(t, one(t.Context(), p, standard, group, "a"), "a")
		s.mu.Lock()
		s.onWrite = func(string, *Ydb_Topic.StreamWriteMessage_WriteRequest) fate {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.onWrite = nil
			delete(s.parts, 1)
			delete(s.parts, 0)
			s.addPart(Info{ID: 0, Active: true})
			return fate{before: errNoTopic}
		}
		s.mu.Unlock()
		if r := one(t.Context(), p, standard, group, "b"); !errors.Is(r.Err, ErrTopicGone) {
			t.Errorf("got %v", r.Err)
		}
		s.check(t, one(t.Context(), p, standard, group, "c"), "c")
		synctest.Wait()
		wantRetired(t, vanishing)
		closePool(t, p)
	})
}

// A restore brings a deleted topic back with its old ID. A stale description shows that ID only briefly.
func TestApplicationFollowsAnOlderTopicThatPersists(t *testing.T) {
	withScripted(t, Options{Application: true}, func(t *testing.T, _ *scripted, p *Pool) {
		m, err := p.Map(t.Context(), standard.Path)
		testcheck.Must(t, err)
		m.topicID = "20/1"

		for i, step := range []struct {
			after time.Duration
			id    string
			want  error
		}{
			{0, "10/1", errMap},
			{20 * time.Second, "20/1", nil},
			{20 * time.Second, "10/1", errMap},
			{20 * time.Second, "10/1", errMap},
			{10 * time.Second, "10/1", ErrReplaced},
		} {
			topic := p.topic(standard.Path)
			testcheck.Sleep(step.after)
			if err := topic.checkIdentity(step.id); !errors.Is(err, step.want) {
				t.Fatalf("step %d: got %v, want %v", i, err, step.want)
			}
		}
	})
}
