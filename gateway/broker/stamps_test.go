package broker

import (
	"errors"
	"testing"
	"testing/synctest"

	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/broker/homes"
)

func TestRetryWaitsForTheRunningAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, _ := goldenSender(t)
		first := forward.Stamp{Sender: 1, Operation: 1}
		first.Term = b.admit(t.Context(), &first, nil).term
		interrupted := make(chan struct{}, 1)
		if o := b.admit(t.Context(), &first, func() { interrupted <- struct{}{} }); o.err != nil {
			t.Fatal(o.err)
		}
		retry := first
		retry.Generation++
		admitted := make(chan error, 1)
		go func() { admitted <- b.admit(t.Context(), &retry, nil).err }()
		synctest.Wait()
		if len(interrupted) != 1 || len(admitted) != 0 {
			t.Errorf("%d interruptions and %d admissions while the first attempt runs", len(interrupted), len(admitted))
		}
		b.admissions.end(&first)
		if err := <-admitted; err != nil {
			t.Errorf("the retry ends with %v", err)
		}
		other := forward.Stamp{Sender: 2, Operation: 1, Term: first.Term}
		if o := b.admit(t.Context(), &other, nil); o.err != nil {
			t.Errorf("another sender's attempt ends with %v", o.err)
		}
	})
}

// Only the sender can supersede an attempt, so it must learn of everything that a relay would retry.
func TestRelayLeavesRetriesToTheSender(t *testing.T) {
	t.Parallel()
	b, q := goldenSender(t)
	relayed := operation{kind: opPurge, relayed: true, stamp: &forward.Stamp{Sender: 1}}
	relay := attempt{broker: b, queue: q, op: relayed}
	if o := relay.result(relay.take(outcome{err: errStale, term: 5})); !errors.Is(o.err, errStale) || o.term != 5 {
		t.Errorf("the relay turns a rejection into %+v", o)
	}
	relay.lose()
	_, lost := relay.encode(t.Context(), false)
	if !errors.Is(lost, consumer.ErrUnavailable) {
		t.Fatalf("after a lost response, the relay ends with %v", lost)
	}
	sender := attempt{broker: b, queue: q, op: operation{kind: opPurge}, stamped: forward.Stamp{Sender: 1}, viaRelay: true}
	if err := sender.take(outcome{err: lost}); !errors.Is(err, homes.ErrAgain) || b.stamps.generation.Load() != 1 {
		t.Errorf("the sender ends with %v in generation %d", err, b.stamps.generation.Load())
	}
}
