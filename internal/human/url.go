package human

import "strings"

// HTTPURL adds a scheme to an address that has none: https if secure is set or the port is 443, and otherwise
// http. A port without a host is on 127.0.0.1. The result is not validated.
func HTTPURL(address string, secure bool) string {
	if address == "" || strings.Contains(address, ":/") {
		return address
	}

	port := strings.TrimPrefix(address, ":")
	if port != "" && strings.Trim(port, "0123456789") == "" {
		address = "127.0.0.1:" + port
	}

	host, _, _ := strings.Cut(address, "/")
	if secure || strings.HasSuffix(host, ":443") {
		return "https://" + address
	}
	return "http://" + address
}
