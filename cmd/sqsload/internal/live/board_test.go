package live

import (
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"

	"sqsgate/cmd/sqsload/series"
)

func reported() *board {
	b := newBoard("life on http://127.0.0.1:1", 2*time.Minute)
	for i := range 3 {
		b.take(series.Snapshot{
			Phase: "measured",
			Point: series.Point{
				From: float64(i), To: float64(i + 1), Backlog: 12345,
				Calls:  map[string]series.Call{"send": {Messages: 1500, P99MS: 7.5}, "delete": {Messages: int64(1000 * (i + 1))}},
				Errors: map[string]int64{"send: RequestThrottled": 2},
				Partitions: []series.Share{
					{ID: 0, Written: 9}, {ID: 1, Active: true, Written: 300, Backlog: 5}, {ID: 2, Active: true, Written: 900, Backlog: series.Unknown},
				},
			},
			Splits: []series.Split{{At: 2, Parent: 0, Children: []int64{1, 2}}},
		})
	}
	return b
}

func TestBoard(t *testing.T) {
	b := reported()
	b.take(series.Snapshot{Point: series.Point{From: 3, To: 3.01}, Splits: b.last.Splits}) // A short final interval does not affect the rate.
	got := ansi.Strip(b.draw(0, 0))
	for _, want := range []string{
		"life on http://127.0.0.1:1  measured  3s of 2m0s", "▃▆█ 3,000 messages/s", "send                         1,500       0.0       7.5",
		"backlog 12,345", "send: RequestThrottled  6, now 2", "2 partitions\n", "partition 0 has split into 1 2",
		"     1 ████████················  25.0 %        300/s  uncommitted 5\n", "     2 ████████████████████████  75.0 %        900/s\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

// The board must fit the terminal, or old lines would remain after a redraw.
func TestBoardFitsTheTerminal(t *testing.T) {
	b := reported()
	for i := range int64(100) {
		b.last.Point.Partitions = append(b.last.Point.Partitions, series.Share{ID: 10 + i, Active: true, Written: 1})
	}
	for _, size := range [][2]int{{80, 24}, {40, 10}, {20, 3}, {200, 60}} {
		lines := strings.Split(strings.TrimSuffix(b.draw(size[0], size[1]), "\n"), "\n")
		if len(lines) >= size[1] {
			t.Errorf("%v: %d lines", size, len(lines))
		}
		for _, line := range lines {
			if ansi.StringWidth(line) > size[0] {
				t.Errorf("%v: %q", size, line)
			}
		}
	}
	if got := b.draw(80, 24); !strings.Contains(got, "more") || !strings.Contains(got, "has split") {
		t.Errorf("partitions take the room of what follows:\n%s", got)
	}
}
