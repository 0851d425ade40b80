package publisher_test

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/publisher"
)

const ms = time.Millisecond

// One loop starts calls at twice the capacity of their FIFO group, for longer than a margin lasts.
func TestOverloadFailsOnlyTheExcess(t *testing.T) {
	const (
		slowTrip = 200 * ms
		calls    = 2500
		interval = slowTrip / 20
	)
	bubble(t, func(t *testing.T, c *scripted) {
		c.script = always(reply{takes: slowTrip})
		p := c.open(publisher.Options{QueueURL: "q.fifo"})
		results := make([]error, calls)
		var callers sync.WaitGroup
		for i := range results {
			callers.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				_, results[i] = p.Publish(ctx, publisher.Message{Body: strconv.Itoa(i)})
			})
			testcheck.Sleep(interval)
		}
		callers.Wait()

		sent := make(map[int]bool)
		last := -1
		for _, a := range c.all() {
			for _, body := range a.bodies() {
				i, err := strconv.Atoi(body)
				testcheck.Must(t, err)
				if i <= last {
					t.Errorf("message %d was sent after %d", i, last)
				}
				last = i
				sent[i] = true
			}
		}

		confirmed := 0
		for i, err := range results {
			if err == nil {
				confirmed++
				continue
			}
			expectIs(t, err, context.DeadlineExceeded)
			expectNotSent(t, err, !sent[i])
		}
		if confirmed < calls/2*9/10 || len(sent)-confirmed > calls/20 {
			t.Errorf("%d of %d calls succeeded, and %d were sent, want 90%% of the capacity and few others", confirmed, calls, len(sent))
		}
	})
}

// hurried is a call that waits behind a slow request, and then has little time left.
type hurried struct {
	waits, left time.Duration
	takes       time.Duration // the duration of its own request
	bulk        bool
	cancelled   bool // the call has no deadline, and is cancelled instead
}

// run returns the call's error, and whether its message was sent.
func (h hurried) run(c *scripted, p *publisher.Publisher) (sent bool, err error) {
	first := len(c.all()) + 1
	c.script = replies(map[int]reply{first: {takes: h.waits}, first + 1: {takes: h.takes}})
	start(c.t.Context(), p, "ahead")

	ctx, cancel := context.WithTimeout(c.t.Context(), h.waits+h.left)
	defer cancel()
	if h.cancelled {
		ctx, cancel = context.WithCancel(c.t.Context())
		time.AfterFunc(h.waits+h.left, cancel)
	}

	if h.bulk {
		_, err = p.PublishAll(ctx, words("another"))
	} else {
		_, err = p.Publish(ctx, message("another"))
	}
	synctest.Wait()
	return len(c.all()) > first, err
}

func TestWhichCallsAreRefused(t *testing.T) {
	missed := hurried{waits: 500 * ms, left: 100 * ms, takes: time.Second} // sets a margin of 200 ms
	near := hurried{waits: 500 * ms, left: 190 * ms}
	for name, test := range map[string]struct {
		before  []hurried
		pause   time.Duration
		call    hurried
		refused bool
	}{
		"within the margin":           {before: []hurried{missed}, call: near, refused: true},
		"beyond the margin":           {before: []hurried{missed}, call: hurried{waits: 500 * ms, left: 210 * ms}},
		"with half of its time left":  {before: []hurried{missed}, call: hurried{waits: 180 * ms, left: 190 * ms}},
		"bulk job":                    {before: []hurried{missed}, call: hurried{waits: 500 * ms, left: 190 * ms, bulk: true}},
		"no deadline":                 {before: []hurried{missed}, call: hurried{waits: 500 * ms, left: 190 * ms, cancelled: true}},
		"nine seconds later":          {before: []hurried{missed}, pause: 9 * time.Second, call: near, refused: true},
		"ten seconds later":           {before: []hurried{missed}, pause: 10 * time.Second, call: near},
		"after a quick response":      {before: []hurried{missed, {waits: 40 * ms, left: time.Second}}, call: near},
		"after a shorter timeout":     {before: []hurried{missed, {waits: 60 * ms, left: 60 * ms, takes: time.Second}}, call: near, refused: true},
		"no timeout yet":              {call: hurried{waits: 500 * ms, left: roundTrip + 1}},
		"after a cancellation":        {before: []hurried{{waits: 500 * ms, left: 100 * ms, takes: time.Second, cancelled: true}}, call: near},
		"after a bulk job's timeout":  {before: []hurried{{waits: 500 * ms, left: 100 * ms, takes: time.Second, bulk: true}}, call: near},
		"after a slow server's fault": {before: []hurried{{waits: 90 * ms, left: 100 * ms, takes: time.Second}}, call: near},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *scripted) {
				p := c.open(publisher.Options{QueueURL: "q.fifo"})
				for _, h := range test.before {
					sent, err := h.run(c, p)
					expectEqual(t, "an earlier call was sent", sent, true)
					expectEqual(t, "an earlier call failed", err != nil, h.takes > h.left)
				}
				testcheck.Sleep(test.pause)

				begin := time.Now()
				sent, err := test.call.run(c, p)
				expectEqual(t, "the message was sent", sent, !test.refused)
				if !test.refused {
					expectIs(t, err, nil)
					return
				}
				expectIs(t, err, context.DeadlineExceeded)
				expectIs(t, err, publisher.ErrNotSent)
				expectEqual(t, "the duration", time.Since(begin), test.call.waits)
			})
		})
	}
}

// A quick rejection says nothing about how long a send takes.
func TestFailedRequestKeepsTheMargin(t *testing.T) {
	bubble(t, func(t *testing.T, c *scripted) {
		p := c.open(publisher.Options{QueueURL: "q.fifo"})
		_, err := hurried{waits: 500 * ms, left: 100 * ms, takes: time.Second}.run(c, p)
		expectIs(t, err, context.DeadlineExceeded)

		c.script = always(reply{err: errDenied})
		expectIs(t, <-start(t.Context(), p, "denied"), errDenied)

		_, err = hurried{waits: 500 * ms, left: 190 * ms}.run(c, p)
		expectIs(t, err, publisher.ErrNotSent)
	})
}
