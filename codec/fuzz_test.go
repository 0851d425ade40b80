package codec

import (
	"bytes"
	"encoding/base64"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func FuzzAttributes(f *testing.F) {
	m := full()
	f.Add(appendAttributes(nil, m.Attributes))
	f.Add([]byte("\x0a\x02\x0a\x00"))
	f.Add([]byte("\x08\x01"))
	f.Fuzz(func(t *testing.T, b []byte) {
		list, err := decodeAttributes(b, nil)
		if err != nil {
			return
		}
		again := appendAttributes(nil, list)
		if len(again) != attributesSize(list) {
			t.Fatalf("size %d, computed %d", len(again), attributesSize(list))
		}
		back, err := decodeAttributes(again, nil)
		if err != nil {
			t.Fatalf("what was decoded does not decode again: %v", err)
		}
		equal := cmp.Comparer(func(a, b []byte) bool { return bytes.Equal(a, b) })
		if diff := cmp.Diff(list, back, equal); diff != "" {
			t.Fatal(diff)
		}
	})
}

func FuzzEnvelope(f *testing.F) {
	m := full()
	f.Add(envelope{attributes: m.Attributes, body: m.Body}.seal())
	f.Add(envelope{items: []Item{{"a", []byte("1")}, {"a:b", nil}, {"a", []byte("2")}}}.seal())
	f.Add([]byte{0})
	f.Add(bytes.Repeat([]byte{0xff}, 10))
	f.Fuzz(func(t *testing.T, data []byte) {
		e, err := open(data)
		if err != nil {
			return
		}
		again, err := open(e.seal())
		if diff := cmp.Diff(e, again, cmp.AllowUnexported(e), cmpopts.EquateEmpty()); err != nil || diff != "" {
			t.Fatalf("sealing has changed the content: %v\n%s", err, diff)
		}
	})
}

// FuzzDecode checks, for any record, that the body is valid for a client and contains the stored bytes,
// and that Peek agrees with Decode.
func FuzzDecode(f *testing.F) {
	f.Add(Raw, []byte("text"), "__key", []byte("g"))
	f.Add(Envelope, []byte("\x00text"), "__delay_seconds", []byte("5"))
	f.Add(Zstd, []byte("\x28\xb5\x2f\xfd"), "__message_attributes", []byte("\x0a\x00"))
	f.Add(int32(0), []byte("\xff"), "message_deduplication_id", []byte("d"))
	f.Fuzz(func(t *testing.T, codec int32, data []byte, key string, value []byte) {
		r := Record{Codec: codec, Data: data, Metadata: []Item{{Key: key, Value: value}}}
		m, problems := Encodings{}.Decode(r)
		if !ValidBody(m.Body) || !utf8.Valid(m.Body) {
			t.Fatalf("body %q is no text", m.Body)
		}
		stored := m.Body
		if m.BodyEncoding != "" {
			var err error
			if stored, err = base64.StdEncoding.DecodeString(string(m.Body)); err != nil {
				t.Fatal(err)
			}
		}
		if !bytes.HasSuffix(data, stored) || (codec != Envelope && len(stored) != len(data)) {
			t.Fatalf("stored %q, given out %q", data, stored)
		}
		h := Peek(r)
		if h.Delay != m.DelaySeconds || h.SentMillis != m.SentMillis {
			t.Fatalf("Peek %+v, Decode %+v", h, m)
		}
		if problems == 0 && (h.GroupID != m.GroupID || h.DeduplicationID != m.DeduplicationID) {
			t.Fatalf("Peek %+v, Decode %+v", h, m)
		}
	})
}
