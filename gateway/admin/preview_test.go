package admin

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/operator"
	"sqsgate/internal/testing/testcheck"
)

func TestPreviewSaysWhatCannotBeReplayed(t *testing.T) {
	for want, arrivals := range map[string][]int64{
		"The whole selection can be replayed until 110.":                                                                {80, 70},
		"The selection arrived before 60, so it cannot be replayed afterwards.":                                         {10, 59},
		"1 of the 2 messages arrived before 60, and cannot be replayed afterwards. The rest can be replayed until 130.": {10, 90},
	} {
		var p Preview
		testcheck.Must(t, p.Add(&MessageList{Time: 100, ReplayableSince: 60}))
		testcheck.Must(t, p.Add(&MessageList{Time: 105, Positions: "p", Messages: []operator.Message{{Arrived: arrivals[0]}, {Arrived: arrivals[1]}}}))
		if got := p.replayWarning(func(ms int64) string { return fmt.Sprint(ms) }); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPreviewIsBounded(t *testing.T) {
	var p Preview
	page := &MessageList{Messages: []operator.Message{{}}}
	page.Positions = strings.Repeat("p", 1<<20)
	for range maxPreviewBytes>>20 - 1 {
		testcheck.Must(t, p.Add(page))
	}
	if err := p.Add(page); !errors.Is(err, errPreviewTooLarge) {
		t.Errorf("beyond the bound: %v", err)
	}
}

func TestPreviewAllowsForTheExpiryOfDeadLetters(t *testing.T) {
	var p Preview
	deadLetter := operator.Message{Sent: 55, Arrived: 95}
	testcheck.Must(t, p.Add(&MessageList{Time: 100, ReplayableSince: 60, Lifetime: 50, Positions: "p", Messages: []operator.Message{deadLetter}}))
	if p.ReplayableUntil != 105 {
		t.Errorf("it can be replayed until %d, want 105", p.ReplayableUntil)
	}
}

func TestPreviewNamesTheConsequences(t *testing.T) {
	messages := []operator.Message{
		{Offset: 0, State: operator.StateInFlight, ReceiveCount: 2},
		{Offset: 1, State: operator.StateInFlight, ReceiveCount: 1},
		{Offset: 2, State: operator.StateVisible, ReceiveCount: 2, DeadLetterSource: "source"},
	}
	token := func(offsets ...int64) string {
		positions := operator.Positions{Incarnation: 7}
		for _, offset := range offsets {
			positions.List = append(positions.List, operator.Position{Offset: offset})
		}
		return positions.String()
	}

	for _, c := range []struct {
		action  string
		fifo    bool
		offsets []int64
		want    string
	}{
		{operator.Delete, true, []int64{2}, "Skipping 2 of the 3 messages: in flight. The whole selection can be replayed until 3600000."},
		{operator.Redrive, false, []int64{2}, "Skipping 2 of the 3 messages: in flight."},
		{operator.Redrive, true, []int64{0, 1, 2}, "A message stays if it is in flight, or behind a message of its group that is in flight or skipped. " +
			"In flight now: 2 of the 3 messages. Unless you choose a destination, 2 of the 3 messages will be skipped: no source queue to return to."},
		{operator.Release, true, []int64{0, 1}, "Skipping 1 of the 3 messages: no visibility timeout or delay to end. " +
			"1 of the 3 messages will become dead letters in failed at the next receive, because maxReceiveCount is 2."},
	} {
		action, _ := operator.Find(c.action)
		p := NewPreview(action, &Queue{
			FIFO: c.fifo, Attributes: map[string]string{"YdbTopicRetentionSeconds": "3600"},
			DeadLetter: DeadLetter{Target: "failed", TargetExists: true, MaxReceiveCount: 2},
		})
		testcheck.Must(t, p.Add(&MessageList{ReplayableSince: -1, Positions: token(0, 1, 2), Messages: messages}))

		if got := strings.Join(p.Consequences(func(ms int64) string { return fmt.Sprint(ms) }), " "); got != c.want {
			t.Errorf("%s says %q, want %q", c.action, got, c.want)
		}
		if p.Affected() != int64(len(c.offsets)) || !slices.Equal(p.Positions, []string{token(c.offsets...)}) {
			t.Errorf("%s affects %d messages at %q, want the offsets %v", c.action, p.Affected(), p.Positions, c.offsets)
		}
	}
}

func TestReplaysOverlap(t *testing.T) {
	earlier := &MessageQuery{Group: "g", Selection: Selection{ID: "a", Since: 10, Until: 20}}
	for query, want := range map[*MessageQuery]bool{
		{}:                                true,
		{Group: "g"}:                      true,
		{Group: "h"}:                      false,
		{Selection: Selection{ID: "b"}}:   false,
		{Selection: Selection{Since: 20}}: true,
		{Selection: Selection{Since: 21}}: false,
		{Selection: Selection{Until: 10}}: true,
		{Selection: Selection{Until: 9}}:  false,
	} {
		if got := overlaps(earlier, query); got != want {
			t.Errorf("%+v overlaps: %v, want %v", query, got, want)
		}
	}
}

func TestQueryAcceptsPastedValues(t *testing.T) {
	now := time.Date(2027, 1, 5, 12, 0, 0, 0, time.FixedZone("east", 3600))
	got, err := ParseMessageQuery(url.Values{"since": {"2027-01-05 04:00:00 UTC "}, "id": {" id "}}, now)
	want := Selection{ID: "id", Since: time.Date(2027, 1, 5, 4, 0, 0, 0, time.UTC).UnixMilli()}
	if err != nil || got.Selection != want {
		t.Errorf("got %+v, %v; want %+v", got.Selection, err, want)
	}
}
