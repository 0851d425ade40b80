package connlimit

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
)

// spoken is a connection with text waiting to be read.
type spoken struct {
	net.Conn
	text io.Reader
}

func (s spoken) Read(p []byte) (int, error) { return s.text.Read(p) }

func TestUnwatched(t *testing.T) {
	c := &conn{Conn: spoken{text: strings.NewReader("abcd")}, table: New(Options{})}
	reads := func(size int, want, when string) {
		t.Helper()
		p := make([]byte, size)
		if n, err := c.Read(p); err != nil || string(p[:n]) != want {
			t.Errorf("%s: read %q, %v, want %q", when, p[:n], err, want)
		}
	}
	ctx := ConnContext(t.Context(), c)
	ConnState(c, http.StateActive)
	Unwatched(ctx)
	reads(2, "ab", "more than a byte")
	reads(1, "", "the watch")
	reads(1, "c", "once more")

	Unwatched(ctx) // too late for its own watch
	ConnState(c, http.StateIdle)
	ConnState(c, http.StateActive)
	reads(1, "d", "the watch of the next request")
}
