package connlimit

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// ForwardedFor returns the client address in the X-Forwarded-For header of a request. It returns false if the header
// has no valid address, or if the request does not come from one of the proxies. The address may have a port.
func ForwardedFor(r *http.Request, proxies []netip.Prefix) (netip.Addr, bool) {
	values := r.Header["X-Forwarded-For"]
	if len(values) == 0 || !FromProxy(r, proxies) {
		return netip.Addr{}, false
	}
	// The proxy appends the last address. The client controls the others.
	last := values[len(values)-1]
	last = strings.TrimSpace(last[strings.LastIndexByte(last, ',')+1:])
	if withPort, err := netip.ParseAddrPort(last); err == nil {
		return withPort.Addr().WithZone(""), true
	}
	address, err := netip.ParseAddr(last)
	return address.WithZone(""), err == nil
}

// Client returns the address by which per-client limits identify a request's client: the one that a proxy reports, or
// else the remote address. For IPv6 it is the start of the /64.
func Client(r *http.Request, proxies []netip.Prefix) netip.Addr {
	address, forwarded := ForwardedFor(r, proxies)
	if !forwarded {
		address = RemoteAddress(r)
	}
	return subscriber(address.Unmap())
}

// FromProxy reports whether a request comes from one of the proxies.
func FromProxy(r *http.Request, proxies []netip.Prefix) bool {
	address := RemoteAddress(r)
	return slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(address) })
}

// RemoteAddress returns the address of a request's connection, which is invalid if it is unknown.
func RemoteAddress(r *http.Request) netip.Addr {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr) // The zero address is in no network.
	return remote.Addr().Unmap().WithZone("")
}
