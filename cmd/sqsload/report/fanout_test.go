package report

import (
	"strings"
	"testing"
)

func TestFanOutIsComparedWithSendMessage(t *testing.T) {
	b := Bench{FanOut: []FanOut{
		{Action: "SendMessage", Queues: 1, PerSecond: 900, ServerMicros: 80, RoundTrips: 3},
		{Action: "Publish", PerSecond: 800, ServerMicros: 88},
		{Action: "Publish", Queues: 10, PerSecond: 200, ServerMicros: 400, RoundTrips: 5.5},
	}}
	var out strings.Builder
	if err := b.Text(&out); err != nil {
		t.Fatal(err)
	}
	const want = "SendMessage 1 900 80.0 1.00 3.00 Publish 0 800 88.0 1.10 1.2 Publish 10 200 400.0 5.00 3 5.50 2.50 2"
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.HasSuffix(got, want) {
		t.Errorf("the table is\n%s\nwant the rows %s", out.String(), want)
	}
}
