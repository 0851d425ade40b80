package query

import (
	"net/url"
	"strings"
	"testing"
)

// Percent escapes are decoded exactly as net/url decodes them.
func TestUnescape(t *testing.T) {
	t.Parallel()
	texts := []string{"", "a", "+", "%", "a%4", "a+b%41", "a%41+b"}
	for n := range 1 << 16 {
		texts = append(texts, string([]byte{'a', '%', byte(n >> 8), byte(n)}))
	}
	for _, text := range texts {
		want, err := url.QueryUnescape(text)
		if got, ok := unescape([]byte(text)); ok != (err == nil) || string(got) != want {
			t.Fatalf("%q: %q, %v; want %q, %v", text, got, ok, want, err)
		}
	}
}

func BenchmarkUnescape(b *testing.B) {
	for name, body := range map[string]string{
		"letters": strings.Repeat("a", 1024), "last": strings.Repeat("a", 1023) + "\n", "json": strings.Repeat(`{"id":"a1 b2c"},`, 64),
	} {
		b.Run(name, func(b *testing.B) {
			text := url.QueryEscape(body)
			buf := make([]byte, len(text))
			for b.Loop() {
				copy(buf, text)
				unescape(buf)
			}
		})
	}
}
