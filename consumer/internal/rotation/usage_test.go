package rotation

import (
	"testing"

	"sqsgate/consumer/internal/fairness"
)

// withTenants returns a partition with a heavy tenant of 100 messages in flight, and a second noisy tenant.
func withTenants(heavy, second byte, secondInFlight int) Partition {
	return Partition{
		Noisy:          true,
		FewestInFlight: fairness.Tenant{Hash: [16]byte{heavy}, Usage: fairness.Meter{InFlight: 100}},
		LeastTime:      fairness.Tenant{Hash: [16]byte{second}, Usage: fairness.Meter{InFlight: secondInFlight}},
		Total:          fairness.Meter{InFlight: 900},
	}
}

func TestEarlierReceivesNeitherChangeTheSumsNorPileUp(t *testing.T) {
	t.Parallel()
	var u queueUsage

	for round := range byte(100) {
		// The heavy tenant is in both partitions. The tenant that was noisy in one round is quiet in the next.
		const heavy = 255
		u.sum([]Partition{withTenants(heavy, round+1, 150), withTenants(heavy, round+2, 300)})

		if got := u.tenants[0].inQueue.InFlight; got != 200 {
			t.Fatalf("round %d: the heavy tenant has %d messages in flight, want 200", round, got)
		}
		if !u.hidesQuiet(0) || u.hidesQuiet(1) {
			t.Fatalf("round %d: got %+v, want a quiet tenant only in the first partition", round, u.tenants)
		}
		if kept := max(len(u.indexes), len(u.sums)); kept > 12 {
			t.Fatalf("round %d: %d tenants are kept, want at most 12", round, kept)
		}
	}
}
