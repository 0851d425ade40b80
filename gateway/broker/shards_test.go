package broker

import (
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
)

func TestResultsOfUnequalShardsAddUp(t *testing.T) {
	shards := []consumer.Depth{
		{Counts: consumer.Counts{Visible: 1, InFlight: 2, Delayed: 3}, Written: 7, Oldest: time.Unix(200, 0)},
		{Counts: consumer.Counts{Visible: 10, InFlight: 20, Delayed: 30}, Written: 70, Oldest: time.Unix(100, 0)},
		{Written: 700},
	}
	want := consumer.Depth{Counts: consumer.Counts{Visible: 11, InFlight: 22, Delayed: 33}, Written: 777, Oldest: time.Unix(100, 0)}

	testcheck.InBothOrders(t, shards, func(t *testing.T, shards []consumer.Depth) {
		var outcomes []outcome
		var overviews []consumer.Overview
		for _, d := range shards {
			healthy := d.Visible != 10
			outcomes = append(outcomes, outcome{depth: d})
			overviews = append(overviews, consumer.Overview{Counts: d.Counts, Open: d.Visible > 0, AllServed: healthy, Complete: healthy})
		}

		if got, err := total(outcomes); err != nil || got != want {
			t.Errorf("the total is %+v, %v; want %+v", got, err, want)
		}
		if got := mergeOverviews(overviews); got.Counts != want.Counts || !got.Open || got.AllServed || got.Complete {
			t.Errorf("the overview is %+v, want an open queue with %+v that is neither fully served nor complete", got, want.Counts)
		}
	})
}
