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
		{Offset: 2, Group: "other", State: operator.StateVisible, ReceiveCount: 2, DeadLetterSource: "source"},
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
			"Messages that are in flight now keep 2 of the 3 messages in the queue. Wait for the workers, or release the groups first. " +
			"Unless you choose a destination, 2 of the 3 messages will be skipped: no source queue to return to."},
		{operator.Release, true, []int64{0, 1}, "Skipping 1 of the 3 messages: no visibility timeout or delay to end. " +
			"1 of the 3 messages will become dead letters in failed at the next receive, because maxReceiveCount is 2."},
	} {
		action, _ := operator.Find(c.action)
		p := NewPreview(action, &Queue{
			FIFO: c.fifo, Attributes: map[string]string{"YdbTopicRetentionSeconds": "3600"},
			DeadLetter: DeadLetter{Target: "failed", TargetExists: true, MaxReceiveCount: 2},
		}, func(MessageQuery) (*MessageList, error) { return &MessageList{Messages: messages[:2]}, nil })
		testcheck.Must(t, p.Add(&MessageList{ReplayableSince: -1, Positions: token(0, 1, 2), Messages: messages}))

		if got := strings.Join(p.Consequences(func(ms int64) string { return fmt.Sprint(ms) }), " "); got != c.want {
			t.Errorf("%s says %q, want %q", c.action, got, c.want)
		}
		if p.Affected() != int64(len(c.offsets)) || !slices.Equal(p.Positions, []string{token(c.offsets...)}) {
			t.Errorf("%s affects %d messages at %q, want the offsets %v", c.action, p.Affected(), p.Positions, c.offsets)
		}
	}
}

func TestPreviewCountsWhatAFIFORedriveLeavesBehind(t *testing.T) {
	redrive, _ := operator.Find(operator.Redrive)
	selected := operator.Message{Group: "g", Partition: 1, Offset: 5, State: operator.StateVisible}
	for name, c := range map[string]struct {
		inFlight []operator.Message
		held     int64
	}{
		"none":            {nil, 0},
		"earlier":         {[]operator.Message{{Group: "g", Partition: 1, Offset: 4}}, 1},
		"in a parent":     {[]operator.Message{{Group: "g", Offset: 9}}, 1},
		"later":           {[]operator.Message{{Group: "g", Partition: 1, Offset: 6}}, 0},
		"on both sides":   {[]operator.Message{{Group: "g", Offset: 1}, {Group: "g", Partition: 1, Offset: 6}}, 1},
		"another group":   {[]operator.Message{{Group: "h"}}, 0},
		"being moved":     {[]operator.Message{{Group: "g", Moving: true}}, 0},
		"held for a size": {[]operator.Message{{Group: "g", TooLarge: true}}, 0},
	} {
		p := NewPreview(redrive, &Queue{FIFO: true}, func(query MessageQuery) (*MessageList, error) {
			if query.State != operator.StateInFlight || query.Group != "g" {
				t.Errorf("%s: the query is %+v, want the group's messages in flight", name, query)
			}
			return &MessageList{Messages: c.inFlight}, nil
		})
		testcheck.Must(t, p.Add(&MessageList{Messages: []operator.Message{selected}}))
		if p.Held != c.held || p.Affected() != 1-c.held {
			t.Errorf("%s: %d are held and %d affected, want %d held", name, p.Held, p.Affected(), c.held)
		}
	}
}

func TestPreviewCountsHeldMessagesExactlyOrSaysAtLeast(t *testing.T) {
	redrive, _ := operator.Find(operator.Redrive)
	for groups, want := range map[int]string{
		operator.MaxMessageLimit + 1: "keep 1001 of the 1001 messages",
		maxBlockers:                  "keep 5000 of the 5000 messages",
		maxBlockers + 1:              "keep at least 5000 of the 5001 messages",
	} {
		var inFlight, selected []operator.Message
		for i := range groups {
			inFlight = append(inFlight, operator.Message{Group: fmt.Sprint(i), Offset: int64(i)})
			selected = append(selected, operator.Message{Group: fmt.Sprint(i), Offset: int64(groups + i), State: operator.StateVisible})
		}
		p := NewPreview(redrive, &Queue{FIFO: true}, func(query MessageQuery) (*MessageList, error) {
			from := len(query.PageToken)
			page := &MessageList{Messages: inFlight[from:min(from+query.Limit, groups)]}
			if next := from + query.Limit; next < groups {
				page.NextPageToken = strings.Repeat("x", next)
			}
			return page, nil
		})
		testcheck.Must(t, p.Add(&MessageList{Messages: selected}))
		if got := strings.Join(p.Consequences(func(int64) string { return "" }), " "); !strings.Contains(got, want) {
			t.Errorf("the preview says %q, want %q", got, want)
		}
	}
}

func TestPreviewWarnsOfAScatteredDeletion(t *testing.T) {
	deletion, _ := operator.Find(operator.Delete)
	for _, c := range []struct {
		count, stride int64
		want          bool
	}{{operator.MaxPlanGaps + 1, 2, false}, {operator.MaxPlanGaps + 2, 2, true}, {operator.MaxPlanGaps + 2, 1, false}} {
		page := new(MessageList)
		for i := range c.count {
			page.Messages = append(page.Messages, operator.Message{Offset: (c.count - i) * c.stride, State: operator.StateVisible})
		}
		p := NewPreview(deletion, &Queue{}, nil)
		testcheck.Must(t, p.Add(page))
		got := strings.Join(p.Consequences(func(int64) string { return "" }), " ")
		if strings.Contains(got, "separate ranges") != c.want {
			t.Errorf("%+v: the preview says %q", c, got)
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
