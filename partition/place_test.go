package partition

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
)

// rejectWaiting rejects the sends that wait at a partition, as a drop in its measured rate does.
func rejectWaiting(g *gate) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.remove(func(*ticket) error { return errBacklog })
}

// A call has one message for partition 0, which rejects it after a wait, and two for partition 1.
func TestWaitingCallFailsWholeUnlessAPartWasSent(t *testing.T) {
	// These say when partition 1 has room.
	const (
		beforeTheCall = iota
		beforeTheRejection
		withTheRejection
		afterTheRejection
	)
	for _, test := range []struct {
		name      string
		opts      WriteOptions
		room      int
		stored    int    // in partition 1
		throttled string // the counts of both partitions
	}{
		{"all parts wait", WriteOptions{Whole: true}, afterTheRejection, 0, "3 0"},
		{"a part is admitted but unsent", WriteOptions{Whole: true}, withTheRejection, 0, "3 0"},
		{"a resend is not counted again", WriteOptions{Whole: true, Resent: true}, afterTheRejection, 0, "0 0"},
		{"a part was sent at once", WriteOptions{Whole: true}, beforeTheCall, 2, "1 0"},
		{"a part was sent after a wait", WriteOptions{Whole: true}, beforeTheRejection, 2, "1 0"},
		{"each partition decides alone", WriteOptions{}, afterTheRejection, 2, "1 0"},
	} {
		t.Run(test.name, func(t *testing.T) {
			withCrowd(t, false, Options{}, func(c *crowd) {
				c.want(nil, c.busy, c.elsewhere)
				synctest.Wait()
				writers := c.pool.existing(standard.Path).writers
				defer fillWindow(&writers[0].gate, 0)()
				free := fillWindow(&writers[1].gate, 0)
				reach := func(moment int) {
					if moment == test.room {
						free()
					}
					synctest.Wait()
				}

				reach(beforeTheCall)
				var results []Result
				c.running.Go(func() { results = c.write(test.opts, c.busy, c.elsewhere, c.elsewhere) })
				synctest.Wait()
				reach(beforeTheRejection)
				rejectWaiting(&writers[0].gate)
				reach(withTheRejection)
				reach(afterTheRejection)
				c.running.Wait()

				for i, r := range results {
					var want error
					if i == 0 || test.stored == 0 {
						want = errBacklog
					}
					if !errors.Is(r.Err, want) {
						c.t.Errorf("message %d got %v, want %v", i, r.Err, want)
					}
				}
				if n := len(contents(c.t, c.topics, 1)) - 1; n != test.stored {
					c.t.Errorf("partition 1 has stored %d of the messages, want %d", n, test.stored)
				}
				if n := writers[1].gate.queued.Load(); n != 0 {
					c.t.Errorf("partition 1 still counts %d bytes as admitted", n)
				}

				figures := c.pool.Statistics(standard.Path)
				if got := fmt.Sprint(figures[0].Throttled, figures[1].Throttled); got != test.throttled {
					c.t.Errorf("the partitions count %s throttled messages, want %s", got, test.throttled)
				}
			})
		})
	}
}
