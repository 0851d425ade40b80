package load

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A hot group gets most of the messages, and their order is still checked.
func TestSkew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &fake{fifo: true}
		endpoint, stop := server.start(t)
		defer stop()
		r, err := Run(t.Context(), Options{Endpoint: endpoint, Scenario: CycleBatch, FIFO: true, Groups: 50, Skew: 2, Connections: 3, Duration: 2 * time.Second})
		if err != nil || r.Ledger.Broken() != 0 {
			t.Fatalf("%v: %+v", err, r)
		}
		hot := 0
		for _, m := range server.deleted {
			if m.group == "g0" {
				hot++
			}
		}
		if share := float64(hot) / float64(len(server.deleted)); len(server.deleted) < 100 || share < .5 || share > .75 {
			t.Errorf("%d of %d are of the hot group", hot, len(server.deleted))
		}
	})
}

// The report states what the busiest group really gets. The three groups weigh 6, 3 and 2, and a message is stored as 280 bytes.
func TestMildSkew(t *testing.T) {
	server := &fake{fifo: true}
	r := runOn(t, server, Options{Scenario: CycleBatch, FIFO: true, Groups: 3, Skew: 1, Rate: 5.5, Connections: 1, Seed: 1})

	const want = "The busiest group gets 54.5% of the messages: 30 messages/s and 8.2 KiB/s."
	var out strings.Builder
	if err := r.Text(&out); err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("%v; want %q:\n%s", err, want, &out)
	}

	hot := 0
	for _, m := range server.deleted {
		if m.group == "g0" {
			hot++
		}
	}
	if hot < 270 || hot > 330 {
		t.Errorf("the busiest group had %d messages in ten seconds", hot)
	}
}

// A backlog shrinks while sends go on.
func TestBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endpoint, stop := (&fake{}).start(t)
		defer stop()
		r, err := Run(t.Context(), Options{Endpoint: endpoint, Scenario: Backlog, Messages: 3000, Connections: 3, Duration: 500 * time.Millisecond, BodyBytes: 100})
		if err != nil || r.Ledger.Broken() != 0 || r.Ledger.Sent < 3500 || r.Ledger.Received < 1000 {
			t.Fatalf("%v: %+v", err, r)
		}
		if send, take := r.Calls["send"].Messages, r.Calls["delete"].Messages; send < 500 || take < 2*send-100 || take > 2*send+100 {
			t.Errorf("%d sent, %d deleted", send, take)
		}
	})
}
