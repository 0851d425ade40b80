package partition

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

// The numbers rise with each generation in one group, and stay behind in the other.
func TestLanesSkipWhatAnyAncestorHas(t *testing.T) {
	testcheck.InBothOrders(t, []string{lowGroup, highGroup}, func(t *testing.T, groups []string) {
		withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
			l := r.pool.Lanes(standard.Path, "p")
			all := slices.Concat(inGroup(groups[0], 1), inGroup(groups[1], 2, 3), inGroup(groups[0], 4, 5), inGroup(groups[1], 6))
			for _, batch := range [][]Numbered{all[:3], all[3:4]} {
				testcheck.Must(r, l.Write(r.Context(), batch))
				for _, id := range r.described().Active() {
					testcheck.Must(r, r.control.Split(standard.Path, id))
				}
			}

			next := r.newPool(Options{}).Lanes(standard.Path, "p")
			for i := range all[:5] {
				testcheck.Must(r, next.Write(r.Context(), all[i:i+1]))
			}
			r.want(1, 2, 3, 4, 5)

			testcheck.Must(r, l.Write(r.Context(), all))
			r.want(1, 2, 3, 4, 5, 6)
		})
	})
}

func TestLanesSearchBackToTheOldestMessage(t *testing.T) {
	withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
		old := inGroup(lowGroup, 2)
		testcheck.Must(r, r.pool.Lanes(standard.Path, "p").Write(r.Context(), old))
		testcheck.Must(r, r.control.Split(standard.Path, 0))
		testcheck.Sleep(time.Minute)

		batch := slices.Concat(inGroup(lowGroup, 1), old, inGroup(lowGroup, 3))
		testcheck.Must(r, r.newPool(Options{}).Lanes(standard.Path, "p").Write(r.Context(), batch))
		r.want(2, 3)
	})
}

func TestLanesReportTheLowestRejectionOfAllProducers(t *testing.T) {
	testcheck.InBothOrders(t, []string{lowGroup, highGroup}, func(t *testing.T, groups []string) {
		withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
			r.rejectNumbers(3, 4)
			batch := slices.Concat(inGroup(lowGroup, 1), inGroup(highGroup, 2), inGroup(groups[0], 3), inGroup(groups[1], 4))

			err := r.pool.Lanes(standard.Path, "p").Write(r.Context(), batch)
			if refused, ok := errors.AsType[*RejectedError](err); !ok || refused.Number != 3 {
				r.Errorf("got %v, want a rejection of number 3", err)
			}
			r.want(1, 2)
		})
	})
}

func TestEachDuplicateOfABatchGetsItsOwnResult(t *testing.T) {
	testcheck.InBothOrders(t, []string{"exact", "c", "new", "a", "b"}, func(t *testing.T, bodies []string) {
		withLanes(t, topicd.Options{}, Options{}, func(r laneRig) {
			log := []string{"a", "b", "exact", "c", "new"}
			for _, body := range log[:4] {
				testcheck.Must(r, r.pool.Write(r.Context(), standard, []Message{identified("g", body)})[0].Err)
			}
			batch := make([]Message, len(bodies))
			for i, body := range bodies {
				batch[i] = identified("g", body)
				batch[i].Exact = body == "exact"
			}

			ctx, cancel := context.WithTimeout(r.Context(), time.Second)
			defer cancel()
			for i, got := range r.pool.Write(ctx, standard, batch) {
				want := int64(slices.Index(log, bodies[i]))
				switch {
				case batch[i].Exact && !errors.Is(got.Err, ErrSkipped):
					r.Errorf("%s got %+v, want ErrSkipped", bodies[i], got)
				case !batch[i].Exact && (got.Err != nil || got.Offset != want):
					r.Errorf("%s got %+v, want offset %d", bodies[i], got, want)
				}
			}
		})
	})
}

func TestEachEntryCountsAgainstTheRateOfItsPartition(t *testing.T) {
	testcheck.InBothOrders(t, []string{lowGroup, highGroup}, func(t *testing.T, groups []string) {
		withLanes(t, topicd.Options{}, Options{FIFORate: 2}, func(r laneRig) {
			testcheck.Must(r, r.control.Split(standard.Path, 0))
			busy, quiet := groups[0], groups[1]
			batch := []Message{message(busy, "1"), message(quiet, "2"), message(busy, "3"), message(busy, "4"), message(quiet, "5")}

			results := r.pool.Write(r.Context(), Topic{Path: standard.Path, FIFO: true}, batch)
			for i, want := range []error{nil, nil, nil, ErrThrottled, nil} {
				if !errors.Is(results[i].Err, want) {
					r.Errorf("entry %d got %v, want %v", i, results[i].Err, want)
				}
			}
			r.want(1, 2, 3, 5)
		})
	})
}
