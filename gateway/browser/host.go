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
	name := HostName(host)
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

// HostName returns a Host header without its port, in the one spelling that all equivalent names share.
func HostName(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// Sent reports whether a browser sent the request, or a media player that loads an element of a page for it.
//
// Over plain HTTP, browsers send Sec-Fetch-Site only to loopback, so the User-Agent counts too. That of every browser
// contains "Gecko", and a page cannot change it in a request to another origin without a preflight. The prefix
// "Mozilla/" would also match programs, such as PowerShell.
//
// A media player has a User-Agent of its own. But it asks for a range of bytes or for its user's language, and the
// client of an API has no use for either. The fetch function of Node.js accepts the language "*".
func Sent(r *http.Request) bool {
	if r.Header.Get("Sec-Fetch-Site") != "" || strings.Contains(r.UserAgent(), "Gecko") {
		return true
	}

	language := r.Header.Get("Accept-Language")
	return r.Header.Get("Range") != "" || (language != "" && language != "*")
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
