package topicclient

import (
	"sync/atomic"
	"time"
)

// resultPatience is how long a result function may run before Close takes it for its own caller. resultPoll is how often
// Close checks meanwhile.
const resultPatience, resultPoll = 250 * time.Millisecond, time.Millisecond

// resultCalls observes the calls of the application's result functions, which run one at a time.
type resultCalls struct {
	// steps counts both the beginnings and the ends of calls, so it is odd during a call.
	steps atomic.Int64
}

func (r *resultCalls) run(done func(error), err error) {
	r.steps.Add(1)
	defer r.steps.Add(1)
	done(err)
}

// resultCall is the call that was in progress at some time, if any.
type resultCall struct {
	calls *resultCalls
	step  int64
	seen  time.Time
}

func (r *resultCalls) current() resultCall { return resultCall{r, r.steps.Load(), time.Now()} }

// blocks waits for the call to return, and reports whether it has outlasted resultPatience instead.
func (c resultCall) blocks() bool {
	for c.step%2 == 1 && c.calls.steps.Load() == c.step {
		if time.Since(c.seen) >= resultPatience {
			return true
		}
		<-time.After(resultPoll)
	}
	return false
}
