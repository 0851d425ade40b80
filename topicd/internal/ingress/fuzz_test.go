package ingress

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"testing"

	"golang.org/x/net/http2"

	"sqsgate/internal/testing/testcheck"
)

// framing is what the scanner must find in a client's frames, if every other call is a login.
type framing struct {
	ends     []int // of the header blocks
	counted  int64 // data bytes of the calls that are not logins
	complete int   // logins that have arrived within the size limit
}

func isLoginStream(stream uint32) bool { return stream&2 != 0 }

// parseFrames is a naive scanner that sees all bytes at once.
func parseFrames(frames []byte) (want framing) {
	calls, logins := map[uint32]bool{}, map[uint32]int{}
	empty := false
	for at := 0; at+frameHeaderBytes <= len(frames); {
		size := int(binary.BigEndian.Uint32(frames[at:]) >> 8)
		kind, flags := http2.FrameType(frames[at+3]), http2.Flags(frames[at+4])
		stream := binary.BigEndian.Uint32(frames[at+5:]) << 1 >> 1
		at += frameHeaderBytes + size
		missing := max(0, at-len(frames))

		if kind == http2.FrameRSTStream {
			delete(logins, stream)
		}
		if kind == http2.FrameData && calls[stream] {
			want.counted += int64(size - missing)
		}
		if _, open := logins[stream]; kind == http2.FrameData && open {
			logins[stream] += size
			if flags.Has(http2.FlagDataEndStream) {
				if missing == 0 && logins[stream] <= prefixBytes+MaxLoginBytes {
					want.complete++
				}
				delete(logins, stream)
			}
		}

		if kind == http2.FrameHeaders {
			empty = flags.Has(http2.FlagHeadersEndStream)
		}
		if (kind != http2.FrameHeaders && kind != http2.FrameContinuation) || !flags.Has(http2.FlagHeadersEndHeaders) || missing > 0 {
			continue
		}
		want.ends = append(want.ends, at)
		switch {
		case !isLoginStream(stream):
			calls[stream] = true
		case empty:
			want.complete++
		default:
			logins[stream] = 0
		}
	}
	return want
}

// Whatever a client sends, and however it is cut into reads, the bytes pass unchanged, and the scanner agrees with
// parseFrames.
func FuzzScan(f *testing.F) {
	var seed bytes.Buffer
	fr := http2.NewFramer(&seed, nil)
	for stream := uint32(1); stream < 9; stream += 2 {
		testcheck.Must(f, fr.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: []byte("ab")}))
		testcheck.Must(f, fr.WriteContinuation(stream, true, []byte("c")))
		testcheck.Must(f, fr.WriteDataPadded(stream, false, []byte("data"), make([]byte, 2)))
		testcheck.Must(f, fr.WriteData(stream, stream < 5, nil))
		testcheck.Must(f, fr.WriteRSTStream(stream, http2.ErrCodeCancel))
		f.Add(bytes.Clone(seed.Bytes()), uint8(stream*stream))
	}

	f.Fuzz(func(t *testing.T, frames []byte, readSize uint8) {
		want := parseFrames(frames)
		sent := append([]byte(http2.ClientPreface), frames...)
		l := New(1 << 30)
		c := newMeteredConn(memoryConn{Reader: bytes.NewReader(sent)}, l)

		var got []byte
		var logins []*login
		for p := make([]byte, 1+int(readSize)); ; {
			c.clearDebt() // A pause would take real time.
			n, err := c.Read(p)
			if errors.Is(err, io.EOF) {
				break
			}
			testcheck.Must(t, err)
			got = append(got, p[:n]...)

			if len(want.ends) == 0 || len(got) < prefaceBytes+want.ends[0] {
				continue
			}
			if len(got) > prefaceBytes+want.ends[0] {
				t.Fatalf("a read goes beyond the headers that end at %d", want.ends[0])
			}
			want.ends = want.ends[1:]
			if isLoginStream(c.last) {
				logins = append(logins, c.beginLogin(nil))
			} else {
				c.begin()
			}
		}

		complete := 0
		for _, one := range logins {
			select {
			case <-one.arrived:
				complete++
			default:
			}
		}
		if !bytes.Equal(got, sent) || l.Used() != want.counted || complete != want.complete {
			t.Errorf("%d of %d bytes passed, %d are counted and %d logins are complete, want %+v", len(got), len(sent), l.Used(), complete, want)
		}
	})
}
