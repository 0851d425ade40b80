package gateway

import (
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"sqsgate/internal/connlimit"
)

// budget bounds the memory of request bodies or of responses. While at least three quarters of the budget are free,
// any client can reserve memory. Beyond that, each remote address can reserve at most a quarter of the budget.
type budget struct {
	limit atomic.Int64
	used  atomic.Int64

	mu        sync.Mutex
	addresses map[string]int64 // bytes reserved per address while memory is short
}

func newBudget(limit int64) *budget {
	b := &budget{addresses: map[string]int64{}}
	b.limit.Store(limit)
	return b
}

// addressOf returns the remote IP address of a request, or its /64 prefix for IPv6. It returns ""
// for a proxy, which carries the requests of many clients.
func addressOf(r *http.Request) string {
	if p := connlimit.Of(r.Context()); p != nil {
		if p.Proxy() {
			return ""
		}
		return p.String()
	}
	address, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return address
}

// takeFreely reserves n bytes if usage stays within a quarter of the limit.
func (b *budget) takeFreely(n int64) bool { return b.takeWithin(n, b.limit.Load()/4) }

func (b *budget) takeWithin(n, limit int64) bool {
	if b.used.Add(n) > limit {
		b.used.Add(-n)
		return false
	}
	return true
}

// take reserves n bytes for an address.
func (b *budget) take(address string, n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	overShare := address != "" && b.addresses[address]+n > b.limit.Load()/4
	if overShare || !b.takeWithin(n, b.limit.Load()) {
		return false
	}
	b.addresses[address] += n
	return true
}

// give frees n bytes that were reserved for an address.
func (b *budget) give(address string, n int64) {
	b.used.Add(-n)
	b.debit(address, n)
}

// debit removes n bytes from an address's share. They still count toward the total.
func (b *budget) debit(address string, n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addresses[address] -= n
	if b.addresses[address] <= 0 {
		delete(b.addresses, address)
	}
}
