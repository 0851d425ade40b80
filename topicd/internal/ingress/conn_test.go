package ingress

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"testing/iotest"

	"golang.org/x/net/http2"
)

// memoryConn is a connection that reads from a buffer.
type memoryConn struct {
	net.Conn
	io.Reader
}

func (c memoryConn) Read(p []byte) (int, error) { return c.Reader.Read(p) }

// Bytes pass through unchanged however they are chunked, and no read goes past the headers of a call.
func TestIngressPassesBytesOn(t *testing.T) {
	var all bytes.Buffer
	all.WriteString(http2.ClientPreface)
	fr := http2.NewFramer(&all, nil)
	ends := map[int]bool{}
	rnd := rand.New(rand.NewPCG(1, 2))
	for i := range 300 {
		stream := uint32(2*i + 1)
		var err error
		switch rnd.IntN(4) {
		case 0:
			err = fr.WriteData(stream, false, make([]byte, rnd.IntN(3000)))
		case 1:
			err = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: make([]byte, rnd.IntN(50)), EndHeaders: true})
			ends[all.Len()] = true
		case 2:
			err = fr.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: make([]byte, rnd.IntN(50))})
			if err == nil {
				err = fr.WriteContinuation(stream, true, nil)
			}
			ends[all.Len()] = true
		default:
			err = fr.WritePing(false, [8]byte{})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	want := bytes.Clone(all.Bytes())
	for name, source := range map[string]io.Reader{
		"whole": bytes.NewReader(want), "bytes": iotest.OneByteReader(bytes.NewReader(want)), "halves": iotest.HalfReader(bytes.NewReader(want)),
	} {
		c := newMeteredConn(memoryConn{Reader: source}, New(1<<30))
		var got []byte
		for {
			p := make([]byte, 1+rnd.IntN(5000))
			n, err := c.Read(p)
			for end := len(got) + 1; end < len(got)+n; end++ {
				if ends[end] {
					t.Fatalf("%s: a read goes beyond the headers that end at %d", name, end)
				}
			}
			got = append(got, p[:n]...)
			if err != nil {
				break
			}
		}
		if !bytes.Equal(got, want) {
			t.Errorf("%s: %d bytes came through, want %d as they were", name, len(got), len(want))
		}
	}
}
