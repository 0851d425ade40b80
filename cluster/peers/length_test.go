package peers

import (
	"bytes"
	"runtime"
	"testing"
)

// A client that declares a length larger than its data causes no allocation of that size.
func TestAnnouncedLengths(t *testing.T) {
	o := Options{Database: "/local", StateRoot: "sqsgate", Name: "a", Min: 1, Max: 1, Secrets: [][]byte{[]byte("a secret of gateways")}}
	var hello bytes.Buffer
	if _, err := writeMessage(&hello, newHello(&o)); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"array":          "\xdd\x00\xff\xff\xff",
		"bytes":          "\xc6\xff\xff\xff\xff",
		"array of bytes": "\x91\xc6\x00\x0f\xff\xff",
	} {
		message := append([]byte("\x81\xa1p"), value...)
		conn := &fed{}
		conn.Reset(append(append(bytes.Clone(hello.Bytes()), 0, 0, 0, byte(len(message))), message...))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if _, err := handshake(conn, &o, false); err == nil {
			t.Errorf("%s: a stranger is believed", name)
		}
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > 64<<10 {
			t.Errorf("%s: %d bytes were taken for a greeting of %d", name, took, len(message))
		}
	}
}
