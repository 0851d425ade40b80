package load

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/cmd/sqsload/series"
)

// splitting is a source whose partition splits after a few polls.
type splitting struct{ asked atomic.Int64 }

func (s *splitting) Partitions(context.Context) ([]series.Partition, error) {
	n := s.asked.Add(1)
	if n < 5 {
		return []series.Partition{{ID: 0, Active: true, End: 100 * n, Committed: series.Unknown}}, nil
	}
	return []series.Partition{
		{ID: 0, End: 500, Committed: series.Unknown},
		{ID: 1, Active: true, Parents: []int64{0}, End: 50 * (n - 4), Committed: series.Unknown},
		{ID: 2, Active: true, Parents: []int64{0}, End: 50 * (n - 4), Committed: series.Unknown},
	}, nil
}

// A load that Enough ends early is complete, not aborted.
func TestEnough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endpoint, stop := (&fake{}).start(t)
		defer stop()
		r, err := Run(t.Context(), Options{
			Endpoint: endpoint, Scenario: CycleBatch, Connections: 2, Duration: 20 * time.Second, Partitions: 1, MaxPartitions: 2,
			Source: func(string) series.Source { return &splitting{} },
			Enough: func(s series.Snapshot) bool { return len(s.Point.Partitions) == 2 && s.Point.To > 7.5 },
		})
		if err != nil || r.Cut != "" || r.Seconds < 7 || r.Seconds > 9 || r.Ledger.Broken() != 0 {
			t.Fatalf("%v: %+v", err, r)
		}
		stages := r.Series.Stages()
		if len(stages) != 2 || stages[0].Partitions != 1 || stages[1].Partitions != 2 || stages[1].Evenness != 1 || len(r.Series.Splits) != 1 {
			t.Errorf("%+v, splits %+v", stages, r.Series.Splits)
		}
		// There is exactly one poll per interval.
		for _, p := range r.Series.Points[1:4] {
			if p.Partitions[0].Written != 100 {
				t.Errorf("%+v", p)
			}
		}
	})
}
