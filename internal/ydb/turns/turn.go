package turns

import "time"

// Timeout is the longest that a turn waits for a response that is due, and then again for its processing.
const Timeout = 3 * time.Second

// Turn is the permission for one read. The package documentation lists its states.
type Turn struct {
	budget      *Budget
	read        Read
	onAdmitted  func()
	requestedAt time.Time
	finishTag   int64 // the Budget.virtualTime at which the read would finish; the lowest goes first

	holders     int       // how many calls of End are to come
	admittedAt  time.Time // zero while the turn waits
	dueAt       time.Time // when the read quota was expected to let the read run
	quotaPaidAt time.Time // the partition's quota.paidAt at the admission
	usedBytes   int64     // the turn's part of Budget.used
	expiry      *time.Timer

	responded   bool
	lastOutcome outcome // of the partition's last read before the request
	// suspect means that the partition's last read or the canary read got no response. It is fixed once the turn begins.
	suspect bool
	canary  canary
}

// begin admits a turn whose response is due after a delay. Budget.mu is held.
func (t *Turn) begin(now time.Time, delay time.Duration) {
	if t.hasWaitedLong() {
		t.budget.delayedAt[t.read.partition()] = now
	}

	t.budget.totals.Waited += time.Since(t.requestedAt)
	t.admittedAt = now
	t.dueAt = now.Add(delay)
	t.quotaPaidAt = t.budget.quotas[t.read.partition()].paidAt
	t.charge(t.read.Bytes)
	t.expiry = time.AfterFunc(delay+t.budget.health.timeout(t), t.expire)
	t.onAdmitted()
}

// charge sets the turn's part of the budget. Budget.mu is held.
func (t *Turn) charge(bytes int64) {
	t.budget.used += bytes - t.usedBytes
	if t.suspect {
		t.budget.health.suspectBytes += bytes - t.usedBytes
	}
	t.usedBytes = bytes
}

func (t *Turn) expire() {
	t.budget.mu.Lock()
	defer t.budget.mu.Unlock()

	if !t.responded && t.holders > 0 {
		t.budget.markOverdue(t)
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
	return !t.admittedAt.IsZero()
}

// Responded reports the size of a response. The turn must be admitted, and must not have ended.
func (t *Turn) Responded(bytes int64) {
	b := t.budget
	b.mu.Lock()
	defer b.mu.Unlock()

	if !t.responded {
		t.responded = true
		b.recordResponse(t)
	}

	t.charge(max(t.usedBytes, bytes))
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

	if t.admittedAt.IsZero() {
		b.withdraw(t)
	} else {
		t.expiry.Stop()
		b.health.recordEnd(t)
		t.charge(0)
	}
	b.admit()
}
