package browser

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// LocalHost reports whether a Host header cannot belong to a public web page: it is an IP address,
// a name without dots, or a name in a domain in which nobody can register one. Any other name may have been used for
// DNS rebinding. An empty header counts as local, because browsers never send one.
func LocalHost(host string) bool {
	name := host
	if h, _, err := net.SplitHostPort(host); err == nil {
		name = h
	}
	name = strings.ToLower(strings.TrimSuffix(strings.Trim(name, "[]"), "."))
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	if !strings.Contains(name, ".") {
		return true
	}

	// The rest of .local is missing, because any machine on the network can claim such a name with multicast DNS.
	domains := []string{
		".localhost", ".test", ".internal", // RFC 6761 and ICANN
		".svc", ".cluster.local", // Kubernetes
		".localhost.localstack.cloud", // LocalStack resolves all of these to 127.0.0.1.
	}
	return slices.ContainsFunc(domains, func(domain string) bool { return strings.HasSuffix("."+name, domain) })
}

// Sent reports whether a browser sent the request. Over plain HTTP, browsers send Sec-Fetch-Site only to loopback, so
// the User-Agent counts too. That of every browser contains "Gecko", and a page cannot change it in a request to another
// origin without a preflight. The prefix "Mozilla/" would also match programs, such as PowerShell.
func Sent(r *http.Request) bool {
	return r.Header.Get("Sec-Fetch-Site") != "" || strings.Contains(r.UserAgent(), "Gecko")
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
