package peers

import (
	"bytes"
	"testing"
)

// Only a small entry of a large frame is copied.
func TestDetachedEntries(t *testing.T) {
	frame := bytes.Repeat([]byte("x"), maxFrame)
	for _, c := range []struct {
		data, frame int
		copied      bool
	}{{100, maxFrame, true}, {100, smallFrame, false}, {maxFrame - 100, maxFrame, false}} {
		e := entry{data: frame[:c.data]}
		got := e.detached(c.frame).data
		if copied := &got[0] != &frame[0]; copied != c.copied || !bytes.Equal(got, e.data) {
			t.Errorf("%d bytes of a frame of %d: copied %v, want %v", c.data, c.frame, copied, c.copied)
		}
	}
}
