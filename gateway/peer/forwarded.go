package peer

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// ForwardedFor returns the client address in the X-Forwarded-For header of a request. It returns
// false if there is none, or if the request does not come from one of the proxies.
func ForwardedFor(r *http.Request, proxies []netip.Prefix) (netip.Addr, bool) {
	values := r.Header["X-Forwarded-For"]
	if len(values) == 0 || !slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(remoteAddress(r)) }) {
		return netip.Addr{}, false
	}
	// The proxy appends the last address. The client controls the others.
	last := values[len(values)-1]
	address, err := netip.ParseAddr(strings.TrimSpace(last[strings.LastIndexByte(last, ',')+1:]))
	return address.WithZone(""), err == nil
}

// Client returns the address that a limit on a request's client applies to: the one that a proxy
// reports, or else the remote address. For IPv6 it is the start of the /64.
func Client(r *http.Request, proxies []netip.Prefix) netip.Addr {
	address, forwarded := ForwardedFor(r, proxies)
	if !forwarded {
		address = remoteAddress(r)
	}
	return subscriber(address.Unmap())
}

func remoteAddress(r *http.Request) netip.Addr {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr) // The zero address is in no network.
	return remote.Addr().Unmap().WithZone("")
}
