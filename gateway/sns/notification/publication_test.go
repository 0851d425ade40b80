package notification

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"strings"
	"testing"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
)

func gzipOf(t *testing.T, plain string) []byte {
	t.Helper()
	var stored bytes.Buffer
	w := gzip.NewWriter(&stored)
	_, err := w.Write([]byte(plain))
	testcheck.Must(t, err)
	testcheck.Must(t, w.Close())
	return stored.Bytes()
}

func decodedGzip(stored []byte) *Publication {
	p := &Publication{Record: codec.Record{Codec: codec.Gzip, Data: stored}}
	p.Decode(codec.Encodings{})
	return p
}

func TestFailedDecompressionIsNotRepeated(t *testing.T) {
	grant := func(int) bool { return true }
	for name, stored := range map[string][]byte{
		"corrupt":   gzipOf(t, "text")[:15],
		"binary":    gzipOf(t, "\x00"),
		"too large": gzipOf(t, strings.Repeat("x", maxDecodedBytes+1)),
	} {
		for _, kept := range []bool{false, true} {
			p := decodedGzip(stored)
			if kept {
				p.KeepText(grant)
			}
			if !kept || name == "too large" { // KeepText has tried only a lower limit.
				p.decoded.text(nil)
			}

			// Another attempt would succeed with this body.
			p.decoded.Body = base64.StdEncoding.AppendEncode(nil, gzipOf(t, "text"))
			if body, _ := p.decoded.text(nil); string(body) == "text" {
				t.Errorf("%s, kept %v: the body was decompressed again", name, kept)
			}
		}
	}
}

func TestTextThatIsTooLargeToKeepIsDecompressedEachTime(t *testing.T) {
	plain := strings.Repeat("x", maxDecodedBytes)
	p := decodedGzip(gzipOf(t, plain))
	p.KeepText(func(int) bool { return true })

	for range 2 {
		if body, _ := p.decoded.text(nil); string(body) != plain || p.decoded.plain != nil {
			t.Errorf("got %d bytes, of which %d are kept", len(body), len(p.decoded.plain))
		}
	}
}

func TestPaddedBodyIsNotDecompressed(t *testing.T) {
	for size, want := range map[int]bool{3 << 19: true, 3<<19 + 1: false} {
		// A skippable frame, and a frame with one uncompressed block.
		const frame = "\x28\xb5\x2f\xfd\x20\x04\x21\x00\x00text"
		padding := size - 8 - len(frame)
		stored := append([]byte{0x50, 0x2a, 0x4d, 0x18, byte(padding), byte(padding >> 8), byte(padding >> 16), 0}, make([]byte, padding)...)
		p := &Publication{Record: codec.Record{Codec: codec.Zstd, Data: append(stored, frame...)}}

		if body, _ := p.content(codec.Encodings{}).text(nil); (string(body) == "text") != want {
			t.Errorf("a body of %d bytes became %d bytes", size, len(body))
		}
	}
}

func TestTextWithoutMemoryToKeepItIsStillDelivered(t *testing.T) {
	p := decodedGzip(gzipOf(t, "text"))
	p.KeepText(func(int) bool { return false })

	if body, _ := p.decoded.text(nil); string(body) != "text" {
		t.Errorf("got the body %q, want the text", body)
	}
}
