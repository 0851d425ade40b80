package gateway

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"sqsgate/gateway/api"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/connlimit"
)

func isAccount(s string) bool { return len(s) == 12 && strings.TrimLeft(s, "0123456789") == "" }

// baseURL returns the base of the queue URLs in the response to r.
func (s *Server) baseURL(r *http.Request) string {
	if s.opts.PublicURL != "" {
		return s.opts.PublicURL
	}
	scheme, host := "http", r.Host
	if r.TLS != nil {
		scheme = "https"
	}
	proto := firstOf(r.Header.Get("X-Forwarded-Proto"))
	forwarded := firstOf(r.Header.Get("X-Forwarded-Host"))
	if (proto != "" || forwarded != "") && connlimit.FromProxy(r, s.opts.Forwarders) {
		if proto == "http" || proto == "https" {
			scheme = proto
		}
		if isHost(forwarded) {
			host = forwarded
		}
	}
	if host == "" { // HTTP/1.0 does not require a Host header
		if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
			host = local.String()
		}
	}
	return scheme + "://" + host
}

// isHost reports whether text is a host name or IP address with an optional port, and has no other
// URL components.
func isHost(text string) bool {
	if text == "" || len(text) > 255+len(":65535") {
		return false
	}
	name := text
	if host, port, found := strings.CutLast(text, ":"); found && !strings.HasSuffix(text, "]") {
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return false
		}
		name = host
	}
	if inner, ok := strings.CutPrefix(name, "["); ok {
		address, err := netip.ParseAddr(strings.TrimSuffix(inner, "]"))
		return err == nil && address.Is6() && strings.HasSuffix(inner, "]")
	}
	return name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_") == "" && !strings.HasPrefix(name, ".")
}

// firstOf returns the first value of a header that proxies append to, which is the value added by the proxy nearest
// the client.
func firstOf(list string) string {
	first, _, _ := strings.Cut(list, ",")
	return strings.TrimSpace(first)
}

func (s *Server) queueURL(r *http.Request, name string) string {
	return s.baseURL(r) + "/" + s.opts.Account + "/" + name
}

// nameOf extracts the queue name from a request's QueueUrl or, without one, from its URL path. A QueueUrl may have any
// host or none, and may be the bare name or an ARN.
func (s *Server) nameOf(r *http.Request, queueURL string) (string, error) {
	path, err := pathOf(r, queueURL)
	if err != nil {
		return "", err
	}
	if strings.Contains(path, ":") {
		if name := s.broker.NameOfARN(path); name != "" {
			return name, nil
		}
	}
	switch name, _ := s.nameOfPath(path); {
	case strings.HasPrefix(path, "/") && strings.Count(path, "/") > 2 && len(name) > 1:
		return strings.TrimSuffix(name, "/"), nil // other servers ignore a slash after the name
	case name != "":
		return name, nil
	case queueURL == "":
		return "", api.Missing("QueueUrl")
	case path == "/":
		return "", catalog.ErrNotFound // matches the observed behavior of AWS
	}
	return "", invalidAddress(queueURL)
}

// pathOf returns the path of a QueueUrl, or of the request if it has none. A QueueUrl without a
// scheme is returned as it is.
func pathOf(r *http.Request, queueURL string) (string, error) {
	if queueURL == "" {
		return r.URL.Path, nil
	}
	_, rest, ok := strings.Cut(queueURL, "://")
	if !ok {
		return queueURL, nil
	}
	i := strings.IndexByte(rest, '/')
	if i < 0 {
		return "/", nil
	}
	path, err := url.PathUnescape(rest[i:])
	if err != nil {
		return "", invalidAddress(queueURL)
	}
	return path, nil
}

func invalidAddress(queueURL string) error {
	return api.Errorf(api.InvalidAddress, "The address %.256s is not valid for this endpoint.", queueURL)
}

// nameOfPath parses /<account>/<name>, the /v1/... form of YDB's own SQS, or a bare name. The second result is false
// for a bare name, which is not a queue URL.
func (s *Server) nameOfPath(path string) (name string, address bool) {
	path = strings.TrimPrefix(path, "/")
	if prefix := strings.TrimPrefix(s.prefix, "/"); prefix != "" {
		if rest, ok := strings.CutPrefix(path, prefix+"/"); ok {
			path = rest
		}
	}
	if account, rest, ok := strings.Cut(path, "/"); ok && isAccount(account) {
		return rest, rest != ""
	}
	if strings.HasPrefix(path, "v1/") {
		if name, ok := s.broker.NativeName("/" + path); ok {
			return name, true
		}
	}
	return path, false
}
