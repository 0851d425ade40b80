package consumer

import (
	"errors"
	"testing"

	"sqsgate/consumer/lease"
	"sqsgate/internal/testsize"
)

func TestFullDeduplicationWindow(t *testing.T) {
	key := func(i byte) lease.Hash { return lease.Hash{i} }
	window := deduplicationWindow.Milliseconds()
	d := newDeduplicator(2)
	d.add(key(1), 0, 0, 10)
	if reservation, other, err := d.begin(key(2), 1); reservation.Duplicate || other != nil || err != nil {
		t.Fatalf("second id: %v, %v", reservation, err)
	}
	// One ID is known and one is in flight, so there is no room for a third.
	if _, _, err := d.begin(key(3), 2); !errors.Is(err, ErrThrottled) {
		t.Errorf("third id: error %v, want ErrThrottled", err)
	}
	if reservation, _, err := d.begin(key(1), 3); err != nil || !reservation.Duplicate || reservation.Offset != 10 {
		t.Errorf("a known id: %+v, %v", reservation, err)
	}
	if _, other, err := d.begin(key(2), 3); other == nil || err != nil {
		t.Errorf("an id under way is not waited for: %v", err)
	}
	// The first ID has expired, so there is room.
	if reservation, _, err := d.begin(key(3), window); err != nil || reservation.Duplicate {
		t.Errorf("third id after the window: %+v, %v", reservation, err)
	}
}

// The window holds more IDs than one index does. IDs that overflow one shard are rejected, not
// forgotten.
func TestWindowOfTenPartitions(t *testing.T) {
	testsize.Large(t)
	d := newDeduplicator(deduplicationCapacity)
	id := func(n int, shard byte) (key lease.Hash) {
		key[0], key[1], key[2], key[3], key[lease.IDBytes-1] = byte(n), byte(n>>8), byte(n>>16), 1, shard
		return key
	}
	for n := range lease.MaxIndex {
		d.add(id(n, 0), 1, 0, int64(n))
	}
	if _, _, err := d.begin(id(lease.MaxIndex, 0), 2); !errors.Is(err, ErrThrottled) {
		t.Errorf("one more of the full shard: %v", err)
	}
	if r, _, err := d.begin(id(0, 1), 2); err != nil || r.Duplicate {
		t.Errorf("one of another shard: %+v, %v", r, err)
	}
	if r, _, err := d.begin(id(7, 0), 2); err != nil || !r.Duplicate || r.Offset != 7 {
		t.Errorf("a known one: %+v, %v", r, err)
	}
}
