package consumer

import (
	"testing"
	"testing/synctest"

	"sqsgate/consumer/lease"
	"sqsgate/internal/testing/testcheck"
)

func TestAttemptTableIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table attemptTable
		idOf := func(n int) lease.Hash { return lease.Hash{byte(n), byte(n >> 8), byte(n >> 16)} }
		const fit = maxAttemptMessages / 10
		for n := range fit + 1 {
			messages := make([]delivered, 10)
			for i := range messages {
				messages[i] = delivered{partition: int64(i), offset: int64(n), receives: 1}
			}
			table.add(idOf(n), messages, false)
			table.add(idOf(n), messages, false) // A retry adds nothing.
		}

		_, hasFirst := table.withID(idOf(0))
		second, hasSecond := table.withMessage(delivered{partition: 9, offset: 1, receives: 1})
		if hasFirst || !hasSecond || second.id != idOf(1) || len(table.byMessage) != maxAttemptMessages {
			t.Errorf("has the first receive: %t, the second: %t, and %d messages; want all but the first", hasFirst, hasSecond, len(table.byMessage))
		}

		testcheck.Sleep(attemptLifetime)
		if _, has := table.withID(idOf(fit)); has || table.byMessage != nil || table.inUse.Load() {
			t.Errorf("%d messages remain after their lifetime, want none", len(table.byMessage))
		}
	})
}

func TestAttemptTableKeepsALaterReceive(t *testing.T) {
	var table attemptTable
	message := []delivered{{partition: 1, offset: 2, receives: 1}}
	table.add(lease.Hash{1}, message, false)
	undone, _ := table.withID(lease.Hash{1})

	table.add(lease.Hash{2}, message, false)
	table.forget(&undone)
	if a, _ := table.withMessage(message[0]); a.id != (lease.Hash{2}) {
		t.Errorf("the message belongs to %v, want the later receive", a.id)
	}

	table.add(lease.Hash{1}, nil, false)
	table.forget(&undone)
	if _, has := table.withID(lease.Hash{1}); !has {
		t.Error("the later receive with the same ID is forgotten")
	}
}
