package ydb

import (
	"testing"
	"testing/synctest"

	"sqsgate/internal/ondemand"
	"sqsgate/internal/ydb/turns"
)

// A reader in front of a million messages learns their size while it waits.
func TestBlobsOfTinyMessagesTakeLargerTurns(t *testing.T) {
	const limit = 4 * maxResponseBytes
	for size, want := range map[int64]int64{64: 2 * maxResponseBytes, 128: maxResponseBytes, 1000: maxResponseBytes} {
		synctest.Test(t, func(t *testing.T) {
			budget := turns.New(limit)
			other := budget.Request(turns.Read{Bytes: limit}, func() {})

			idle := ondemand.New(func() {})
			r := &Reader{req: ReadRequest{Bound: ReadBound{Budget: budget, Cluster: true}}, sender: idle, sampler: idle, canary: idle}
			r.expected.Store(1_000_000)
			r.Grant(1)
			r.noteMessageBytes(size, true)

			other.End()
			if used := budget.Used(); used != want {
				t.Errorf("the turn for messages of %d bytes has %d bytes, want %d", size, used, want)
			}
			r.gate.close()
			idle.Close()
		})
	}
}
