package turns

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func request(b *Budget, read Read) *Turn {
	read.Cancel = func() {}
	return b.Request(read, func() {})
}

// admission returns how long a read waits, and its turn.
func admission(b *Budget, read Read) (time.Duration, *Turn) {
	began := time.Now()
	admitted := make(chan struct{})
	turn := b.Request(read, func() { close(admitted) })
	<-admitted
	return time.Since(began), turn
}

func wantUsed(t *testing.T, b *Budget, want int64) {
	t.Helper()
	if got := b.Used(); got != want {
		t.Errorf("%d bytes are used, want %d", got, want)
	}
}

func TestTopicsTakeFairTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(10)
		first := request(b, Read{Topic: "first", Bytes: 10})

		var order []int
		var all []*Turn
		wide := Read{Topic: "wide", Bytes: 10}
		for i, read := range []Read{wide, wide, wide, {Topic: "narrow", Bytes: 10}, {Topic: "short", Bytes: 1}} {
			all = append(all, b.Request(read, func() { order = append(order, i) }))
		}

		first.End()
		for i := range all {
			if len(order) != i+1 {
				t.Fatalf("the reads %v are admitted after %d have ended", order, i)
			}
			all[order[i]].End()
		}

		if want := []int{4, 0, 3, 1, 2}; !slices.Equal(order, want) {
			t.Errorf("the order is %v, want %v", order, want)
		}
		wantUsed(t, b, 0)
	})
}

func TestHungReadLosesItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(10)
		hung := request(b, Read{Bytes: 10})
		waited, next := admission(b, Read{Bytes: 10})
		if waited != Timeout {
			t.Errorf("the next read has waited %v, want %v", waited, Timeout)
		}

		hung.Responded(7)
		wantUsed(t, b, 17)

		hung.End()
		next.End()
		wantUsed(t, b, 0)
	})
}

func TestTurnLastsUntilItsLastHolderEndsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(10)
		turn := request(b, Read{Bytes: 50})
		request(b, Read{Bytes: 5}).End() // It gives up.

		turn.Retain()
		turn.End()
		wantUsed(t, b, 10)

		turn.End()
		wantUsed(t, b, 0)
	})
}

func TestReadsThatWaitForTheirQuotasLeaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(16)
		of := func(partition int64) Read { return Read{Partition: partition, Bytes: 8, Rate: 2} }
		for partition := range int64(2) {
			turn := request(b, of(partition))
			turn.Responded(8)
			turn.End()
		}

		early := request(b, of(0))
		second := request(b, of(1))
		other := request(b, of(2))
		if !early.Admitted() || second.Admitted() || !other.Admitted() {
			t.Fatalf("admitted: %v, %v, %v; want all but the second", early.Admitted(), second.Admitted(), other.Admitted())
		}
		second.End()
		other.End()

		if waited, _ := admission(b, of(1)); waited != 4*time.Second-burst {
			t.Errorf("the read has waited %v, want it to begin when its quota is paid", waited)
		}
	})
}

func TestServerWithoutAQuotaGetsTheWholeBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(16)
		read := Read{Bytes: 8, Rate: 2}
		for range 2 {
			turn := request(b, read)
			turn.Responded(8)
			turn.End()
		}

		request(b, read)
		request(b, read)
		wantUsed(t, b, 16)
	})
}
