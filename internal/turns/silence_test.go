package turns

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// crowded returns a Budget for two reads, from which 20 topics have requested a turn a second ago.
func crowded() (*Budget, []*Turn) {
	b := New(32)
	all := make([]*Turn, 20)
	for i := range all {
		all[i] = request(b, Read{Topic: strconv.Itoa(i), Bytes: 16})
	}
	<-time.After(time.Second)
	return b, all
}

func TestHealthyBacklogPassesSilentReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, silent := crowded()
		for i, most := range []time.Duration{Timeout, 2 * minTimeout, 2 * minTimeout} {
			waited, turn := admission(b, Read{Topic: "healthy", Bytes: 16 >> i})
			if waited > most {
				t.Errorf("read %d has waited %v, want at most %v", i, waited, most)
			}
			turn.Responded(16)
			turn.End()
		}

		if !silent[2].Admitted() {
			t.Error("the oldest request still waits")
		}
	})
}

func TestSlowResponsesShortenNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, all := crowded()
		<-time.After(3 * Timeout)
		all[0].Responded(16)
		all[0].End()
		<-time.After(Timeout)

		if !all[9].Admitted() || all[10].Admitted() {
			t.Errorf("admitted: %v and %v, want two reads for each timeout", all[9].Admitted(), all[10].Admitted())
		}
	})
}

func TestDelaysLastsUntilTheResponseIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := crowded()
		for i, want := range []bool{true, true, false} {
			if got := b.Delays("2", 0); got != want || b.Delays("0", 0) {
				t.Errorf("after %d timeouts: got %v and %v, want %v and false", i, got, b.Delays("0", 0), want)
			}
			<-time.After(Timeout)
		}
	})
}
