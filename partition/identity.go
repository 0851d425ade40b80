package partition

import "math/rand/v2"

// A new producer may skip a random count of sequence numbers, below numberingStep, so that its numbers differ from
// those of other processes. Sequence numbers end at 2^63.
const numberingStep = 1 << 40

// identity returns the producer ID for the next session. Registering a new ID is expensive for the server, so if too
// many registrations are in progress (Options.NewIDs), it returns "" and the session runs without an ID.
func (pr *producer) identity() string {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.named || pr.upgrading || pr.tryPermit() {
		return pr.id
	}
	return ""
}

// tryPermit reports whether the producer has obtained a permit to open a session with its new producer ID (see
// Options.NewIDs). mu is held.
func (pr *producer) tryPermit() (ok bool) {
	pr.permit, ok = pr.w.topic.pool.newIDs.try()
	return ok
}

// finishOpening tells the limiter of new producer IDs (Options.NewIDs) whether the session has opened.
func (pr *producer) finishOpening(err error) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	pr.permit.finish(err)
	pr.permit = nil
}

// identify records the producer ID of the new session. No messages are in flight.
func (pr *producer) identify(id string, last int64) {
	pool := pr.w.topic.pool
	pr.mu.Lock()
	defer pr.mu.Unlock()
	pr.anonymous = id == ""
	pr.upgrading = false
	pr.seq = max(pr.seq, last)
	pr.acked = last
	pr.deleted = false
	if !pr.named && (id == "" || pool.opts.Name != "") {
		// A random jump in the sequence numbers distinguishes our messages from those of another process with
		// the same name or no ID.
		pr.seq += rand.Int64N(numberingStep)
	}
	if id == "" {
		pool.metrics.Anonymous.Add(1)
		return
	}
	pr.named = true
}

// sender returns the producer ID under which the messages in flight were sent.
func (pr *producer) sender() string {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if pr.anonymous {
		return ""
	}
	return pr.id
}

// upgrade reports whether the current session, which has no producer ID, should be replaced by a session with an ID.
// mu is held.
func (pr *producer) upgrade() bool {
	if !pr.upgrading && pr.tryPermit() {
		pr.upgrading = true
		pr.wakeUp()
	}
	return pr.upgrading
}

// upgradeAfterFailure reports whether the failed session had no producer ID. If so, the next session uses the ID even
// if Options.NewIDs is exhausted, because the missing ID may be the cause. YDB ends such a session when it gets a
// duplicate deduplication ID, with the same UNAVAILABLE status as for a restart (write_session_actor.cpp,
// ProcessWriteResponse).
func (pr *producer) upgradeAfterFailure(err error) bool {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	if !pr.anonymous || isInit(err) {
		return false
	}
	pr.upgrading = true
	return true
}
