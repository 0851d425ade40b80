package console

import (
	"testing"
	"time"

	"sqsgate/gateway/catalog"
)

func TestWhyAPartitionHasNotSplit(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change                  func(*scaling)
		oneProducer, staysBelow bool
	}{
		"above the threshold":   {change: func(*scaling) {}, oneProducer: true},
		"at the maximum":        {change: func(s *scaling) { s.Max = 1 }},
		"maximum just raised":   {change: func(s *scaling) { s.unchangedFor = time.Second }},
		"just split":            {change: func(s *scaling) { s.JustSplit = true }},
		"within a long window":  {change: func(s *scaling) { s.SplitWindow = 5 * time.Minute }},
		"burst without a quota": {change: func(s *scaling) { s.WriteSpeedOff = true }},
		"load just begun":       {change: func(s *scaling) { s.BusiestBytes = 1 }},
		"threshold not lowered": {staysBelow: true, change: func(s *scaling) {
			s.SplitBytes = 800_000
			s.heldBackFor = time.Minute
		}},
	} {
		s := scaling{
			TopicLoad: catalog.TopicLoad{
				Active: 1, Max: 10, BusiestBytes: 300_000, SplitBytes: 180_000, LowestSplitBytes: 20_000, SplitWindow: 30 * time.Second,
			},
			FIFORate: 1000, HeldBack: true, ByMessageRate: true, unchangedFor: time.Hour,
		}
		tt.change(&s)

		if s.OneProducer() != tt.oneProducer || s.staysBelowThreshold() != tt.staysBelow || s.belowLowestThreshold() {
			t.Errorf("%s: one producer %t, stays below the threshold %t, below the lowest %t", name, s.OneProducer(), s.staysBelowThreshold(), s.belowLowestThreshold())
		}
	}
}
