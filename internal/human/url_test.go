package human

import "testing"

func TestHTTPURL(t *testing.T) {
	for _, c := range []struct {
		address string
		secure  bool
		want    string
	}{
		{"", true, ""},
		{"host", false, "http://host"},
		{"host:9325/path", false, "http://host:9325/path"},
		{"[::1]:9325", false, "http://[::1]:9325"},
		{"9325", false, "http://127.0.0.1:9325"},
		{":9325", true, "https://127.0.0.1:9325"},
		{"host:443/", false, "https://host:443/"},
		{"http://host:443", true, "http://host:443"},
		{"grpc://host", false, "grpc://host"},
		{"http:/host", false, "http:/host"},
	} {
		if got := HTTPURL(c.address, c.secure); got != c.want {
			t.Errorf("HTTPURL(%q, %t) = %q, want %q", c.address, c.secure, got, c.want)
		}
	}
}
