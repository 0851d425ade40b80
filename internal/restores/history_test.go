package restores_test

import (
	"testing"

	"sqsgate/internal/restores"
)

func TestBefore(t *testing.T) {
	t.Parallel()
	history := restores.History{
		{ID: 7, Topics: map[string]restores.Topic{"/q": {Created: "1/2", Ends: []int64{5, 3}}}},
		{ID: 9, Topics: map[string]restores.Topic{"/q": {Created: "1/2", Ends: []int64{8, 3, 2}}, "/young": {Created: "3/4", Ends: []int64{1}}}},
	}
	for _, c := range []struct {
		topic, created    string
		partition, offset int64
		want              uint64
	}{
		{"/q", "1/2", 0, 4, 0},
		{"/q", "", 0, 4, 0},
		{"/q", "1/2", 0, 5, 7},
		{"/q", "1/2", 0, 7, 7},
		{"/q", "1/2", 0, 8, 9},
		{"/q", "1/2", 1, 3, 9},
		{"/q", "1/2", 2, 1, 7},
		{"/q", "1/2", 3, 0, 9},
		{"/q", "5/6", 0, 0, 9},
		{"/young", "3/4", 0, 0, 7},
		{"/new", "", 0, 0, 9},
	} {
		if got := history.Before(c.topic, c.created, c.partition, c.offset); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

// The second backup was made while the messages of the first were still being kept.
func TestExpiry(t *testing.T) {
	t.Parallel()
	const retention = 10
	history := restores.History{{Saved: 20, Restored: 50}, {Saved: 55, Restored: 80}, {Saved: 100, Restored: 103}}
	for sent, want := range map[int64]int64{10: 20, 11: 90, 54: 90, 85: 95, 90: 100, 91: 113, 104: 114} {
		if got := history.ExpiresAt(sent, retention); got != want {
			t.Errorf("a message of time %d expires at %d, want %d", sent, got, want)
		}
	}

	for sent := range int64(130) {
		for now := range int64(130) {
			byTime := history.ExpiresAt(sent, retention) <= now
			byCutoff := sent <= history.ExpiredUpTo(now, retention)
			if byTime != byCutoff {
				t.Fatalf("sent %d, now %d: expired by ExpiresAt: %t, by ExpiredUpTo: %t", sent, now, byTime, byCutoff)
			}
		}
	}
}
