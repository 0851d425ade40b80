package mixed_test

import (
	"fmt"
	"maps"
	"strings"
	"sync"
)

// bodyOf returns the body of a key's nth message. The bodies of a key sort in the order of writing.
func bodyOf(key string, n int) string { return fmt.Sprintf("%s:%06d", key, n) }

func keyOf(body string) string {
	key, _, _ := strings.Cut(body, ":")
	return key
}

// ledger records and checks the deliveries to one consumer, or to the SQS worker. It is safe for concurrent use.
type ledger struct {
	ordered bool

	mu        sync.Mutex
	ids       map[string]string // the MessageId, or the partition and offset, of each delivered body
	latest    map[string]string // the latest delivered body of each key
	committed map[string]bool   // bodies whose commit or deletion the server has confirmed
	offsets   map[int64]int64   // by partition, for a consumer that stores its own offsets
}

func newLedger(ordered bool) *ledger {
	return &ledger{
		ordered:   ordered,
		ids:       make(map[string]string),
		latest:    make(map[string]string),
		committed: make(map[string]bool),
		offsets:   make(map[int64]int64),
	}
}

func (l *ledger) clone() *ledger {
	l.mu.Lock()
	defer l.mu.Unlock()
	return &ledger{
		ordered:   l.ordered,
		ids:       maps.Clone(l.ids),
		latest:    maps.Clone(l.latest),
		committed: maps.Clone(l.committed),
		offsets:   maps.Clone(l.offsets),
	}
}

// noteDelivery returns an error if the delivery breaks a guarantee. An uncommitted message may be delivered again.
func (l *ledger) noteDelivery(body, id string) error {
	l.mu.Lock()
	defer l.mu.Unlock()

	key := keyOf(body)
	firstID, repeated := l.ids[body]
	l.ids[body] = id
	l.latest[key] = max(l.latest[key], body)

	switch {
	case repeated && id != firstID:
		return fmt.Errorf("%s is stored twice, as %s and %s", body, firstID, id)
	case l.committed[body]:
		return fmt.Errorf("%s (%s) returned after its commit", body, id)
	case l.ordered && !repeated && body < l.latest[key]:
		return fmt.Errorf("%s (%s) arrived after %s (%s)", body, id, l.latest[key], l.ids[l.latest[key]])
	default:
		return nil
	}
}

func (l *ledger) noteCommit(bodies ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, body := range bodies {
		l.committed[body] = true
	}
}

func (l *ledger) delivered(body string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ids[body] != ""
}

func (l *ledger) storeOffset(partition, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.offsets[partition] = offset
}

func (l *ledger) storedOffset(partition int64) (int64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	offset, ok := l.offsets[partition]
	return offset, ok
}
