package consumer_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

const fiveDays = 5 * 24 * time.Hour

// withClocks runs a test in virtual time on a standard and on a FIFO queue.
func withClocks(t *testing.T, remote bool, test func(t *testing.T, s *clockStack)) {
	t.Helper()
	for _, fifo := range []bool{false, true} {
		t.Run(fmt.Sprint("fifo=", fifo), func(t *testing.T) { withClocksOn(t, remote, fifo, test) })
	}
}

func withClocksOn(t *testing.T, remote, fifo bool, test func(t *testing.T, s *clockStack)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := newClockStack(t, topicd.ProfileNewest, remote, fifo)
		defer s.close()
		test(t, s)
	})
}

func TestMessageWithoutDelayIsVisibleAtOnce(t *testing.T) {
	withClocks(t, true, func(_ *testing.T, s *clockStack) {
		for i, ahead := range []time.Duration{-10 * time.Millisecond, -900 * time.Millisecond, 900 * time.Millisecond, -time.Hour} {
			s.wall.Set(ahead)
			s.sendOne("m", fmt.Sprint(i))
			s.wantCounts(s.queue(), 1, 0, 0)
			s.delete(s.queue(), s.wantNow("m", time.Minute))
		}
	})
}

func TestClosedQueueCountsNoMessageAsDelayed(t *testing.T) {
	withClocksOn(t, true, false, func(t *testing.T, s *clockStack) {
		s.wall.Set(-900 * time.Millisecond)
		s.wantCounts(s.queue(), 0, 0, 0)
		s.c.CloseIdle()
		testcheck.Elapse(time.Second)

		s.write(0, plain("m")...)
		counts, err := s.c.CountsAt(t.Context(), s.spec(), nil)
		testcheck.Must(t, err)
		if counts != (consumer.Counts{Visible: 1}) {
			t.Errorf("the counts are %+v", counts)
		}
	})
}

func TestDelayIsExactWithAWrongClock(t *testing.T) {
	for _, ahead := range []time.Duration{-time.Hour, fiveDays} {
		withClocks(t, true, func(_ *testing.T, s *clockStack) {
			s.wall.Set(ahead)
			s.settings.Delay = 10 * time.Second
			s.sendOne("m", "id")
			s.wantNone(s.queue(), 9900*time.Millisecond)
			s.wantWithin("m", 100*time.Millisecond)
		})
	}
}

func TestDelaySurvivesARestartOfAGatewayThatIsBehind(t *testing.T) {
	withClocksOn(t, true, false, func(_ *testing.T, s *clockStack) {
		s.wall.Set(-time.Hour)
		s.write(0, message{body: "m", delay: 10})
		s.wantNone(s.queue(), 5*time.Second)

		s.restartProcess()
		s.wantNone(s.queue(), 4900*time.Millisecond)
		s.wantWithin("m", 100*time.Millisecond)
	})
}

func TestCorrectedClockLeavesNoFutureTime(t *testing.T) {
	for _, restart := range []bool{false, true} {
		withClocks(t, false, func(t *testing.T, s *clockStack) {
			s.setBoth(time.Hour)
			s.sendOne("leased", "1")
			s.wantNow("leased", 30*time.Second)

			s.setBoth(0)
			if restart {
				s.restartProcess()
			}
			s.wantNone(s.queue(), 29*time.Second)
			got := s.wantWithin("leased", time.Second)
			if got.FirstReceived.After(time.Now()) {
				t.Errorf("it was first received in the future, at %v", got.FirstReceived)
			}
			s.delete(s.queue(), got)

			s.sendOne("new", "2")
			s.wantNow("new", 30*time.Second)
			s.restartProcess()
			s.wantNone(s.queue(), 29*time.Second) // The lease is not moved back a second time.
			s.wantWithin("new", time.Second)

			testcheck.Elapse(s.settings.Retention)
			s.wantCounts(s.queue(), 0, 0, 0)
		})
	}
}

// The loop notices the correction only when its timer fires.
func TestLeaseOfAnIdleQueueEndsOnTimeAfterACorrection(t *testing.T) {
	withClocks(t, false, func(_ *testing.T, s *clockStack) {
		s.setBoth(time.Hour)
		s.sendOne("m", "id")
		s.wantNow("m", 20*time.Second)
		testcheck.Elapse(5 * time.Second)

		s.setBoth(0)
		testcheck.Elapse(15*time.Second + time.Millisecond)
		s.wantNow("m", time.Minute)
	})
}

// A gateway that does not measure the server's clock writes the journal that release 0.7 does.
func TestJournalOfAGatewayThatWasAhead(t *testing.T) {
	withClocks(t, false, func(_ *testing.T, s *clockStack) {
		s.settings.Retention = 14 * 24 * time.Hour
		s.wall.Set(fiveDays)
		s.sendOne("m", "id")
		s.wantNow("m", 30*time.Second)
		s.closeConsumer(s.c)
		testcheck.Elapse(20 * time.Second)

		s.wall.Set(0)
		s.options.Clock.Remote = true
		s.restartProcess()
		s.wantNone(s.queue(), 9*time.Second)
		s.wantWithin("m", time.Second)
	})
}

func TestGatewayThatIsAheadExpiresNothing(t *testing.T) {
	withClocks(t, true, func(_ *testing.T, s *clockStack) {
		s.sendOne("m", "id")
		s.wantCounts(s.queue(), 1, 0, 0)
		s.wall.Set(fiveDays)
		s.wantCounts(s.queue(), 1, 0, 0)
		s.restartProcess()

		testcheck.Elapse(s.settings.Retention - time.Second)
		s.wantCounts(s.queue(), 1, 0, 0)
		testcheck.Elapse(time.Second)
		s.wantCounts(s.queue(), 0, 0, 0)
	})
}

// A machine without a battery starts in the past, and gets the right time soon after.
func TestClockThatWasBehindForAMomentLosesNothing(t *testing.T) {
	withClocks(t, false, func(_ *testing.T, s *clockStack) {
		s.sendOne("before", "1")
		s.setBoth(-10 * 365 * 24 * time.Hour)
		s.restartProcess()
		s.sendOne("meanwhile", "2")
		s.receiveFor(s.queue(), 0, time.Second)
		testcheck.Elapse(time.Minute)
		s.restartProcess() // Its snapshot has the times of the messages that were received.
		s.wantCounts(s.queue(), 2, 0, 0)

		s.setBoth(0)
		testcheck.Elapse(time.Second)
		s.wantCounts(s.queue(), 2, 0, 0)
		s.want(s.queue(), "before", "meanwhile")
	})
}

func TestLeaseSurvivesAStepBackAndForth(t *testing.T) {
	withClocks(t, false, func(_ *testing.T, s *clockStack) {
		s.sendOne("m", "id")
		s.wantNow("m", 30*time.Second)

		s.setBoth(-time.Hour)
		s.wantNone(s.queue(), 2*time.Second)
		s.setBoth(0)
		s.wantNone(s.queue(), 27*time.Second)
		s.wantWithin("m", time.Second)
	})
}

func TestServerClockThatIsSetBackLosesNothing(t *testing.T) {
	withClocks(t, true, func(_ *testing.T, s *clockStack) {
		s.sendOne("before", "1")
		s.delete(s.queue(), s.wantNow("before", time.Minute))

		s.serverWall.Set(-time.Hour)
		s.sendOne("after", "2")
		s.wantWithin("after", time.Second)
	})
}

func TestMessageFromTheFutureExpires(t *testing.T) {
	withClocks(t, false, func(_ *testing.T, s *clockStack) {
		s.setBoth(time.Hour)
		s.sendOne("m", "id")
		s.setBoth(0)
		s.restartProcess()
		s.wantCounts(s.queue(), 1, 0, 0)

		testcheck.Elapse(s.settings.Retention)
		s.wantCounts(s.queue(), 1, 0, 0)
		testcheck.Elapse(time.Second)
		s.wantCounts(s.queue(), 0, 0, 0)
	})
}

// The messages are checked for duplicates only after the correction. The last one is sent when the clock has reached their times.
func TestReusedIDsFromTheFutureAreAllDelivered(t *testing.T) {
	withClocksOn(t, false, true, func(_ *testing.T, s *clockStack) {
		s.settings.Retention = fiveDays
		s.setBoth(time.Hour)
		for _, body := range []string{"first", "second"} {
			s.write(0, message{body: body, group: body, deduplication: "id", private: true})
			testcheck.Elapse(10 * time.Minute)
		}

		s.setBoth(0)
		s.delete(s.queue(), mapValues(s.want(s.queue(), "first", "second"))...)
		testcheck.Elapse(52 * time.Minute)
		s.sendOne("third", "id")
		s.wantNow("third", time.Minute)
	})
}

func TestDeduplicationIDFromTheFutureDoesNotCount(t *testing.T) {
	for _, restart := range []bool{false, true} {
		withClocksOn(t, false, true, func(t *testing.T, s *clockStack) {
			s.setBoth(time.Hour)
			s.sendOne("first", "early")
			s.delete(s.queue(), s.wantNow("first", time.Minute))
			s.sendOne("first", "late")
			s.delete(s.queue(), s.wantNow("first", time.Minute))

			s.setBoth(0)
			if restart {
				s.restartProcess()
			}
			testcheck.Elapse(10 * time.Minute)
			s.sendOne("second", "early")
			s.delete(s.queue(), s.wantNow("second", time.Minute))
			if !s.sendOne("retry", "early") {
				t.Error("a retry after the correction was not a duplicate")
			}

			testcheck.Elapse(52 * time.Minute) // The clock has reached the time of the first sends.
			s.sendOne("third", "late")
			s.wantNow("third", time.Minute)
		})
	}
}

func TestRetryIsADuplicateAfterASmallStep(t *testing.T) {
	withClocksOn(t, false, true, func(t *testing.T, s *clockStack) {
		s.sendOne("m", "id")
		s.delete(s.queue(), s.wantNow("m", time.Minute))

		s.setBoth(-20 * time.Second)
		s.restartProcess()
		if !s.sendOne("retry", "id") {
			t.Error("the retry was not a duplicate")
		}
	})
}

// The key was journaled ten minutes ago, which is two minutes before the present on the gateway's clock.
func TestGatewayThatIsBehindAcceptsAnExpiredID(t *testing.T) {
	withClocksOn(t, true, true, func(_ *testing.T, s *clockStack) {
		s.sendOne("first", "id")
		s.delete(s.queue(), s.wantNow("first", time.Minute))
		s.closeConsumer(s.c)
		testcheck.Elapse(10 * time.Minute)

		s.wall.Set(-8 * time.Minute)
		s.restartProcess()
		s.sendOne("second", "id")
		s.wantNow("second", time.Minute)
	})
}

func TestCutoffFromTheFutureRemovesNothing(t *testing.T) {
	withClocks(t, false, func(_ *testing.T, s *clockStack) {
		s.settings.RetentionRaised = time.Now().Add(time.Hour)
		s.settings.ExpiredBefore = s.settings.RetentionRaised.Add(-time.Minute)
		s.sendOne("m", "1")
		s.delete(s.queue(), s.wantNow("m", time.Minute))

		// The queue accepts settings without that cutoff.
		s.settings = consumer.Settings{Retention: time.Hour, Delay: time.Minute}
		s.sendOne("delayed", "2")
		s.wantCounts(s.queue(), 0, 0, 1)
	})
}

// This is the edge case G11. A lease keeps its remaining time when the clock falls behind, but not at the next takeover.
func TestEachTakeoverFromAGatewayThatIsBehindShortensALease(t *testing.T) {
	withClocksOn(t, true, false, func(_ *testing.T, s *clockStack) {
		s.sendOne("m", "id")
		s.wantNow("m", 38*time.Second)

		for _, ahead := range []time.Duration{-10 * time.Second, 0, -10 * time.Second, 0} {
			s.closeConsumer(s.c)
			s.wall.Set(ahead)
			s.restartProcess()

			s.sendOne("other", "id") // Its receive stores this gateway's time in the journal.
			s.delete(s.queue(), s.wantNow("other", time.Minute))
		}

		s.wantNone(s.queue(), 17900*time.Millisecond)
		s.wantWithin("m", 100*time.Millisecond)
	})
}
