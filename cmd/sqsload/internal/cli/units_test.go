package cli

import "testing"

func TestSize(t *testing.T) {
	for text, want := range map[string]Size{"0": 0, "1024": 1024, "1KiB": 1024, "256k": 256 << 10, "1M": 1 << 20, "1mib": 1 << 20, "10B": 10} {
		var got Size
		if err := got.UnmarshalText([]byte(text)); err != nil || got != want {
			t.Errorf("%q: %d, %v", text, got, err)
		}
	}
	for _, bad := range []string{"", "x", "-1", "1.5k", "1G", "9999999999999999999", "4000M"} {
		var got Size
		if err := got.UnmarshalText([]byte(bad)); err == nil {
			t.Errorf("%q is %d", bad, got)
		}
	}
}
