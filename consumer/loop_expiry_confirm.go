package consumer

import (
	"time"

	"sqsgate/consumer/lease"
)

// requireConfirmation makes a new state machine wait for confirmExpiry before it expires messages, if other processes can
// change the retention period.
func (pl *partitionLoop) requireConfirmation() {
	if pl.confirmer.source == nil {
		return
	}
	if _, ok := pl.confirmer.source.Retention(pl.spec.Topic, pl.spec.Consumer, pl.spec.Incarnation); ok {
		pl.machine.RequireConfirmation()
		// Ignore old confirmations of the retention period. A confirmation is valid only for dead letters that arrived before
		// it, and the arrival time is unknown for a message that is restored from the journal.
		pl.expiry.confirmed = time.Now().Add(-confirmInterval - confirmWait)
	}
}

// confirmExpiry rereads MessageRetentionPeriod if a message seems to have expired, and only then lets it expire. Expiry is
// irreversible, and another gateway may have raised the attribute.
func (pl *partitionLoop) confirmExpiry(now int64) {
	e := &pl.expiry
	e.nextConfirm = 0
	if !pl.machine.Unconfirmed(now) {
		return
	}

	// This can block the loop for up to confirmWait.
	confirmed, retry := pl.confirmer.confirm(pl.spawn)
	if confirmed.After(e.confirmed) {
		e.confirmed = confirmed
		// Take the retention period from the RetentionSource, because a slow request may have given the state machine an
		// outdated value.
		period, ok := pl.confirmer.source.Retention(pl.spec.Topic, pl.spec.Consumer, pl.spec.Incarnation)
		at := pl.at(confirmed)
		if ok && pl.machine.Confirm(at, pl.rules.Restores.ExpiredUpTo(at, period.Milliseconds())) {
			pl.input(now, lease.Input{Kind: lease.Sweep})
		}
	}

	if pl.machine.Unconfirmed(now) {
		e.nextConfirm = pl.at(retry) + 1
	}
}
