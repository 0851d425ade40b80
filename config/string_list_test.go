package config

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLists(t *testing.T) {
	for _, tt := range []struct {
		args []string
		file string
		want List
		err  string
	}{
		{[]string{"--trusted-proxies", "10.0.0.0/8, ::1"}, "", List{"10.0.0.0/8", "::1"}, ""},
		{nil, "trusted_proxies: [10.0.0.0/8, '::1']", List{"10.0.0.0/8", "::1"}, ""},
		{nil, "trusted_proxies: 10.0.0.0/8,10.1.1.1", List{"10.0.0.0/8", "10.1.1.1"}, ""},
		{nil, "trusted_proxies:", nil, ""},
		{nil, "trusted_proxies: []", nil, ""},
		{[]string{"--trusted-proxies", "a,,b"}, "", nil, "empty item"},
		{nil, "trusted_proxies: ['a,b']", nil, "without commas"},
		{nil, "trusted_proxies: ['']", nil, "without commas"},
		{nil, "trusted_proxies: {a: b}", nil, "single value"},
		{nil, "trusted_proxies: [[a]]", nil, "single value"},
	} {
		c, _, err := parse(t, append([]string{"--config", "{file}"}, tt.args...), nil, tt.file)
		if tt.err != "" {
			if err == nil || !strings.Contains(err.Error(), tt.err) {
				t.Errorf("%+v: %v", tt, err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%+v: %v", tt, err)
			continue
		}
		if diff := cmp.Diff(tt.want, c.TrustedProxies); diff != "" {
			t.Errorf("%+v (-want +got): %s", tt, diff)
		}
		// The printed form parses to the same value.
		var printed bytes.Buffer
		if err := c.WriteYAML(&printed, c); err != nil {
			t.Fatal(err)
		}
		again, _, err := parse(t, []string{"--config", "{file}"}, nil, printed.String())
		if diff := cmp.Diff(tt.want, again.TrustedProxies); err != nil || diff != "" {
			t.Errorf("%+v printed and read again (-want +got), %v: %s", tt, err, diff)
		}
	}
}

func TestPrefixes(t *testing.T) {
	got, err := List{"10.1.2.3/8", "192.0.2.1", "fd00::1"}.Prefixes()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, p := range got {
		names = append(names, p.String())
	}
	if diff := cmp.Diff([]string{"10.0.0.0/8", "192.0.2.1/32", "fd00::1/128"}, names); diff != "" {
		t.Errorf("(-want +got): %s", diff)
	}
}
