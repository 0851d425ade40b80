package turns

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
)

// crowded returns a Budget for two reads, from which 20 topics have requested a turn a second ago.
func crowded() (*Budget, []*Turn) {
	b := New(32)
	all := make([]*Turn, 20)
	for i := range all {
		all[i] = request(b, Read{Topic: strconv.Itoa(i), Bytes: 16})
	}
	testcheck.Sleep(time.Second)
	return b, all
}

func TestHealthyBacklogPassesSilentReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, silent := crowded()
		if waited, _ := admission(b, Read{Topic: "healthy", Bytes: 16}); waited != Timeout-time.Second {
			t.Errorf("the read has waited %v, want it to get the first turn that expires", waited)
		}

		synctest.Wait()
		if !silent[2].Admitted() {
			t.Error("the oldest request still waits")
		}
	})
}

func TestSlowResponsesShortenNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, all := crowded()
		testcheck.Sleep(3 * Timeout)
		all[0].Responded(16)
		all[0].End()
		testcheck.Sleep(Timeout)

		if !all[9].Admitted() || all[10].Admitted() {
			t.Errorf("admitted: %v and %v, want two reads for each timeout", all[9].Admitted(), all[10].Admitted())
		}
	})
}

func TestDelayLastsUntilTheResponseIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := crowded()
		for i, want := range []bool{true, true, false} {
			if got := b.IsDelayed("2", 0); got != want || b.IsDelayed("0", 0) {
				t.Errorf("after %d timeouts: got %v and %v, want %v and false", i, got, b.IsDelayed("0", 0), want)
			}
			testcheck.Sleep(Timeout)
		}
	})
}
