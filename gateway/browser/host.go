package browser

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// LocalHost reports whether a Host header cannot belong to a public web page: it is an IP address,
// a name without dots, or a name in a domain that cannot be registered (RFC 6761 and ICANN's
// .internal). Any other name may have been used for DNS rebinding. An empty header counts as
// local, because browsers never send one.
func LocalHost(host string) bool {
	name := host
	if h, _, err := net.SplitHostPort(host); err == nil {
		name = h
	}
	name = strings.ToLower(strings.TrimSuffix(strings.Trim(name, "[]"), "."))
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	dot := strings.LastIndexByte(name, '.')
	if dot < 0 {
		return true
	}
	return slices.Contains([]string{".localhost", ".test", ".internal"}, name[dot:])
}

// CrossSite reports whether the Sec-Fetch-Site header says that a page of another origin sent the
// request. Programs do not send the header, and a navigation by the user sends "none".
func CrossSite(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "cross-site", "same-site": // same-site means a different port or subdomain
		return true
	}
	return false
}
