package auth

import (
	"context"
	"maps"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"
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
// bucket is empty is rejected whatever its password, so it does not learn whether the password was right.
type attempts struct {
	mu      sync.Mutex
	buckets map[netip.Addr]*rate.Limiter
	swept   time.Time // when full buckets were last removed; scanning them for every login would be slow
}

// allow reports whether the address may attempt a login. Only a failed login takes a token.
func (a *attempts) allow(from netip.Addr, now time.Time, failed bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.buckets == nil {
		a.buckets = make(map[netip.Addr]*rate.Limiter)
	}
	if a.buckets[from] == nil && len(a.buckets) >= maxLoginAddresses {
		if now.Sub(a.swept) >= failedLoginInterval {
			a.swept = now
			maps.DeleteFunc(a.buckets, func(_ netip.Addr, b *rate.Limiter) bool { return b.TokensAt(now) >= maxFailedLogins })
		}
		if len(a.buckets) >= maxLoginAddresses {
			from = netip.Addr{}
		}
	}
	if a.buckets[from] == nil {
		a.buckets[from] = rate.NewLimiter(rate.Every(failedLoginInterval), maxFailedLogins)
	}
	if failed {
		return a.buckets[from].AllowN(now, 1)
	}
	return a.buckets[from].TokensAt(now) >= 1
}

// remoteAddress returns the caller's address, reduced to its /64 for IPv6, or the zero Addr if it has no IP
// address.
func remoteAddress(ctx context.Context) netip.Addr {
	p, ok := peer.FromContext(ctx)
	if !ok || p.Addr == nil {
		return netip.Addr{}
	}
	remote, err := netip.ParseAddrPort(p.Addr.String()) // Package ingress wraps the address, so its type is unknown.
	if err != nil {
		return netip.Addr{}
	}
	address := remote.Addr().Unmap().WithZone("")
	if address.Is6() {
		if subscriber, err := address.Prefix(64); err == nil {
			return subscriber.Addr()
		}
	}
	return address
}
