package clock_test

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/clock"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
)

const day = 24 * time.Hour

// measure measures a server with the right time, whose write takes a second in each direction.
func measure(c *clock.Clock) time.Duration {
	m := c.Measure()
	testcheck.Sleep(time.Second)
	written := time.Now()
	testcheck.Sleep(time.Second)
	return m.End(written)
}

func TestMeasurement(t *testing.T) {
	for _, c := range []struct{ wall, skew, now, server time.Duration }{
		{0, 0, 0, 0},
		{900 * time.Millisecond, 0, 900 * time.Millisecond, 900 * time.Millisecond}, // The write is too slow to prove it.
		{5 * day, 5*day - time.Second, -time.Second, -time.Second},
		{-5 * day, -5*day + time.Second, -5 * day, -time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var wall testfault.Clock
			wall.Set(c.wall)
			measured := &clock.Clock{Wall: wall.Now, Remote: true}

			skew := measure(measured)
			testcheck.Sleep(day)

			now, server := time.Until(measured.Now()), time.Until(measured.Server())
			if skew != c.skew || now != c.now || server != c.server {
				t.Errorf("%v ahead: the skew is %v, Now is %v ahead and Server %v, want %+v", c.wall, skew, now, server, c)
			}
		})
	}
}

func TestFastWriteLeavesNoLead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wall testfault.Clock
		wall.Set(10 * time.Millisecond)
		c := &clock.Clock{Wall: wall.Now, Remote: true}

		c.Measure().End(time.Now())
		if lead := time.Until(c.Server()); lead != 0 {
			t.Errorf("Server is %v ahead", lead)
		}
	})
}

func TestLatestIsNeverBehindTheServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wall testfault.Clock
		wall.Set(day)
		c := &clock.Clock{Wall: wall.Now, Remote: true}

		measure(c)
		slow := time.Until(c.Latest())
		c.Measure().End(time.Now())
		measure(c)
		if fast := time.Until(c.Latest()); slow != time.Second+time.Millisecond || fast != time.Millisecond {
			t.Errorf("Latest is %v ahead after a slow measurement, and %v after a fast and a slow one", slow, fast)
		}
	})
}

func TestSettingTheWallClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wall testfault.Clock
		c := &clock.Clock{Wall: wall.Now, Remote: true}
		if !c.Unverified() {
			t.Error("a new clock is verified")
		}
		measure(c)

		for _, step := range []struct {
			wall, now  time.Duration
			unverified bool
		}{
			{time.Second, 0, false},
			{day, 0, true},
			{-day, -day, true},
		} {
			wall.Set(step.wall)
			if now := time.Until(c.Now()); now != step.now || c.Unverified() != step.unverified || time.Until(c.Server()) != 0 {
				t.Errorf("Now is %v ahead and Server %v, unverified: %v; want %+v", now, time.Until(c.Server()), c.Unverified(), step)
			}
		}
	})
}

func TestServerWithoutWriteTimesHasTheWallClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wall testfault.Clock
		c := &clock.Clock{Wall: wall.Now, Remote: true}
		c.Measure().End(time.Time{})
		wall.Set(time.Second)

		if c.Unverified() || !c.Server().Equal(wall.Now()) {
			t.Errorf("Server is %v ahead, unverified: %v", time.Until(c.Server()), c.Unverified())
		}
	})
}

func TestSteadyKeepsTheMonotonicReading(t *testing.T) {
	now := time.Now()
	if back := clock.FromSteady(clock.Steady(now)); back.Sub(now) != 0 || back.String() == back.Round(0).String() {
		t.Errorf("%v became %v", now, back)
	}
}
