package topicd

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"google.golang.org/grpc/peer"
)

const (
	// An address may fail maxFailedLogins logins in a burst, and then one per failedLoginInterval.
	maxFailedLogins     = 10
	failedLoginInterval = time.Second
	// maxLoginAddresses bounds the addresses that are tracked. Further addresses share one bucket.
	maxLoginAddresses = 4096
)

// attempts rate-limits password guessing with a token bucket per address (per /64 for IPv6). An address whose
// bucket is empty is rejected before its password is checked, so it does not learn whether the password was
// right.
type attempts struct {
	mu sync.Mutex
	// fullAt is the time when the bucket of an address is full again. Each attempt adds failedLoginInterval.
	fullAt map[netip.Addr]time.Time
}

// take counts an attempt as failed, or rejects it. If the login succeeds, the caller passes the returned bucket
// to refund.
func (a *attempts) take(from netip.Addr, now time.Time) (bucket netip.Addr, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.fullAt == nil {
		a.fullAt = make(map[netip.Addr]time.Time)
	}
	if _, known := a.fullAt[from]; !known && len(a.fullAt) >= maxLoginAddresses {
		a.sweep(now)
		if len(a.fullAt) >= maxLoginAddresses {
			from = netip.Addr{}
		}
	}
	until := a.fullAt[from]
	if until.Before(now) {
		until = now
	}
	if until = until.Add(failedLoginInterval); until.After(now.Add(maxFailedLogins * failedLoginInterval)) {
		return from, false
	}
	a.fullAt[from] = until
	return from, true
}

// refund returns the token of a successful login.
func (a *attempts) refund(bucket netip.Addr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if until, ok := a.fullAt[bucket]; ok {
		a.fullAt[bucket] = until.Add(-failedLoginInterval)
	}
}

// sweep removes the buckets that are full.
func (a *attempts) sweep(now time.Time) {
	for from, until := range a.fullAt {
		if !until.After(now) {
			delete(a.fullAt, from)
		}
	}
}

// remoteAddress returns the caller's address, reduced to its /64 for IPv6, or the zero Addr if it has no IP
// address.
func remoteAddress(ctx context.Context) netip.Addr {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return netip.Addr{}
	}
	tcp, ok := p.Addr.(*net.TCPAddr)
	if !ok {
		return netip.Addr{}
	}
	address := tcp.AddrPort().Addr().Unmap().WithZone("")
	if address.Is6() {
		if subscriber, err := address.Prefix(64); err == nil {
			return subscriber.Addr()
		}
	}
	return address
}
