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

func TestFiltersAreShownWithTheirTargets(t *testing.T) {
	b := Bench{Filters: &Filters{Subscriptions: 1000, ExtraBytes: 3 << 19, ExtraLiveBytes: 1 << 20, ExtraStreams: 4, Loads: []FilteredLoad{{PerSecond: 5, ServerMicros: 750}}}}
	b.Filters.ByAttributeMicros, b.Filters.ByBodyMicros = 2000, 2500
	var out strings.Builder
	if err := b.Text(&out); err != nil {
		t.Fatal(err)
	}
	const want = "memory, MiB 1.5 20 idle: extra live heap and stacks, MiB 1.0 20 idle: extra streams 4 0 one matches, 5/s: server ms/publication 0.75 1" +
		" 10 KB, by attribute: server ms/publication 2.00 10 KB, by body: relative to that 1.25 3"
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.HasSuffix(got, want) {
		t.Errorf("the table is\n%s\nwant the rows %s", out.String(), want)
	}
}
