package partition

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/internal/testing/testcheck"
)

// Written and rejected messages are counted per partition. The counts outlive an idle writer and
// are dropped with the topic.
func TestStats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScripted(Info{ID: 0, Active: true})
		p := newPool(t, s, Options{FIFORate: 10, ThrottleWait: -1})
		if got := p.Statistics(fifo.Path); got != nil {
			t.Errorf("before a write: %v", got)
		}
		var batch []Message
		for i := range 14 {
			batch = append(batch, message("g", fmt.Sprint(i)))
		}
		rejected := 0
		for _, r := range p.Write(t.Context(), fifo, batch) {
			if errors.Is(r.Err, ErrThrottled) {
				rejected++
			}
		}
		got := p.Statistics(fifo.Path)
		if f := got[0]; rejected != 4 || f.Messages != 10 || f.Throttled != 4 || f.Bytes == 0 || f.Queued != 0 || len(got) != 1 {
			t.Errorf("%d were refused, figures %+v", rejected, got)
		}
		// The idle writer is closed while the topic is in use, and its counts stay.
		for range 3 {
			testcheck.Sleep(4 * time.Minute)
			if _, err := p.Map(t.Context(), fifo.Path); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		if diff := cmp.Diff(got, p.Statistics(fifo.Path)); diff != "" {
			t.Errorf("after a while (-want +got):\n%s", diff)
		}
		// Reading the statistics does not keep the topic in memory.
		for range 5 {
			testcheck.Elapse(4 * time.Minute)
			p.Statistics(fifo.Path)
		}
		if got := p.Statistics(fifo.Path); got != nil {
			t.Errorf("kept for an idle topic: %v", got)
		}
		closePool(t, p)
	})
}
