package turns

import "time"

// Timeout is the longest that a turn waits for a response that is due, and then again for its processing.
const Timeout = 3 * time.Second

// Turn is the permission for one read.
type Turn struct {
	budget    *Budget
	read      Read
	notify    func()
	requested time.Time
	finish    int64 // its place in the order; see Budget.virtual

	holders int       // how many calls of End are to come
	began   time.Time // zero while it waits
	due     time.Time // when its quota was expected to let it run
	paid    time.Time // that of its partition's quota, when it began
	charged int64     // its part of Budget.used
	expiry  *time.Timer

	responded bool
	previous  outcome // of its partition, when it was requested
	// suspect means that the partition's last read or the canary read got no response. It is fixed once the turn begins.
	suspect bool
	canary  canary
}

// begin admits a turn whose response is due after a delay. Budget.mu is held.
func (t *Turn) begin(now time.Time, delay time.Duration) {
	if t.hasWaitedLong() {
		t.budget.delayed[t.read.partition()] = now
	}

	t.began = now
	t.due = now.Add(delay)
	t.paid = t.budget.quotas[t.read.partition()].paid
	t.charge(t.read.Bytes)
	t.expiry = time.AfterFunc(delay+t.budget.silence.timeout(t), t.expire)
	t.notify()
}

// charge sets the turn's part of the budget. Budget.mu is held.
func (t *Turn) charge(bytes int64) {
	t.budget.used += bytes - t.charged
	if t.suspect {
		t.budget.silence.suspectBytes += bytes - t.charged
	}
	t.charged = bytes
}

func (t *Turn) expire() {
	t.budget.mu.Lock()
	defer t.budget.mu.Unlock()

	if !t.responded && t.holders > 0 {
		t.budget.noteOverdue(t)
	}
	t.charge(0)
	t.budget.admit()
}

// Bytes returns the size of the read that the turn is for.
func (t *Turn) Bytes() int64 { return t.read.Bytes }

// Admitted reports whether the read may begin.
func (t *Turn) Admitted() bool {
	t.budget.mu.Lock()
	defer t.budget.mu.Unlock()
	return !t.began.IsZero()
}

// Responded reports the size of a response. The turn must be admitted, and must not have ended.
func (t *Turn) Responded(bytes int64) {
	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()

	if !t.responded {
		t.responded = true
		b.noteResponse(t)
	}

	t.charge(max(t.charged, bytes))
	t.expiry.Reset(Timeout)

	if t.read.Rate > 0 {
		key := t.read.partition()
		b.quotas[key] = b.quotas[key].charged(t, bytes, time.Now())
	}
}

// Retain makes the turn last for one more call of End.
func (t *Turn) Retain() {
	t.budget.mu.Lock()
	defer t.budget.mu.Unlock()
	t.holders++
}

// End ends the turn, or the wait for it. It does nothing on a nil Turn.
func (t *Turn) End() {
	if t == nil {
		return
	}

	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	t.holders--
	if t.holders > 0 {
		return
	}

	if t.began.IsZero() {
		b.withdraw(t)
	} else {
		t.expiry.Stop()
		b.silence.noteEnd(t)
		t.charge(0)
	}
	b.admit()
}
