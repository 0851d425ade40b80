package admin

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"sqsgate/internal/testcheck"
)

func TestPreviewSaysWhatCannotBeReplayed(t *testing.T) {
	for want, arrivals := range map[string][]int64{
		"The whole selection can be replayed until 110.":                                                                {80, 70},
		"The selection arrived before 60, so it cannot be replayed afterwards.":                                         {10, 59},
		"1 of the 2 messages arrived before 60, and cannot be replayed afterwards. The rest can be replayed until 130.": {10, 90},
	} {
		var p Preview
		testcheck.Must(t, p.Add(&MessageList{Time: 100, ReplayableSince: 60}))
		testcheck.Must(t, p.Add(&MessageList{Time: 105, Positions: "p", Messages: []Message{{Arrived: arrivals[0]}, {Arrived: arrivals[1]}}}))
		if got := p.ReplayWarning(func(ms int64) string { return fmt.Sprint(ms) }); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPreviewIsBoundedAndNeedsPositions(t *testing.T) {
	var p Preview
	page := &MessageList{Messages: []Message{{}}}
	if err := p.Add(page); !errors.Is(err, errNoPositions) {
		t.Errorf("without positions: %v", err)
	}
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
	deadLetter := Message{Sent: 55, Arrived: 95}
	testcheck.Must(t, p.Add(&MessageList{Time: 100, ReplayableSince: 60, Lifetime: 50, Positions: "p", Messages: []Message{deadLetter}}))
	if p.ReplayableUntil != 105 {
		t.Errorf("it can be replayed until %d, want 105", p.ReplayableUntil)
	}
}
