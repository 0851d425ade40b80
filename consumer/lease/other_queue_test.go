package lease_test

import (
	"testing"

	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
)

// An earlier release delivers the copies for other queues. Whichever release decides first, the other one follows its journal.
func TestJournalDecidesOnACopyForAnotherQueue(t *testing.T) {
	for name, tt := range map[string]struct {
		fifo, firstSkips, received bool
		delay                      int64
		kept                       bool
	}{
		"skipped":           {firstSkips: true},
		"skipped, FIFO":     {firstSkips: true, fifo: true},
		"only loaded":       {},
		"only loaded, FIFO": {fifo: true},
		"leased":            {received: true, kept: true},
		"leased, FIFO":      {received: true, fifo: true, kept: true},
		"delayed":           {delay: 50, kept: true},
	} {
		cfg := lease.Config{FIFO: tt.fifo}
		msg := lease.Message{WriteTime: 1, Delay: tt.delay, Group: hash("g"), Deduplication: hash("d"), ForOtherQueue: tt.firstSkips}
		first := lease.New(cfg)
		first.Step(1, lease.Input{Kind: lease.Load, Message: msg})
		if tt.received {
			first.Step(1, lease.Input{Kind: lease.Receive, Max: 1, Visibility: 50})
		}

		second := lease.New(cfg)
		for _, op := range first.TakeOps(nil) {
			testcheck.Must(t, second.Apply(op))
		}
		second.Recovered(100)

		msg.ForOtherQueue = !tt.firstSkips
		_, listed := second.Peek(100, msg, lease.Filter{})
		second.Step(100, lease.Input{Kind: lease.Load, Message: msg})
		if listed != tt.kept || second.Ready() != tt.kept {
			t.Errorf("%s: listed is %t and deliverable is %t, want %t", name, listed, second.Ready(), tt.kept)
		}
	}
}
