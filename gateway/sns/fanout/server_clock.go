package fanout

import "time"

// maxDrift means that two clocks may drift apart by up to 1/maxDrift of the elapsed time.
const maxDrift = 1000

// serverClock estimates the topic server's time from an earlier reading of it. Unlike the gateway's own clock, the
// estimate is never ahead of the server. Times are Unix milliseconds.
type serverClock struct {
	reading int64
	at      time.Time // zero without a reading
}

func (c *serverClock) now() int64 {
	if c.at.IsZero() {
		return 0
	}
	elapsed := time.Since(c.at).Milliseconds()
	return c.reading + elapsed - elapsed/maxDrift
}

// observe advances the estimate to a timestamp from the server, if that is later.
func (c *serverClock) observe(passed int64) {
	if passed > c.now() {
		*c = serverClock{passed, time.Now()}
	}
}
