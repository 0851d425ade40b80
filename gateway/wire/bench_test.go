package wire

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testbody"
	"sqsgate/internal/testing/testcheck"
)

// asciiOnly escapes the other characters of JSON text, as Python's clients do. It supports those up to U+FFFF.
func asciiOnly(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r < utf8.RuneSelf {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return b.String()
}

func BenchmarkDecodeBody(b *testing.B) {
	fromJSON := func(body []byte) (*Input, error) { return NewJSON(http.Header{}, body) }
	fromQuery := func(body []byte) (*Input, error) { return NewQuery("", body) }

	for _, sample := range testbody.Samples() {
		document, err := json.Marshal(map[string]string{"MessageBody": sample.Text})
		testcheck.Must(b, err)

		for _, protocol := range []struct {
			name    string
			request string
			open    func([]byte) (*Input, error)
		}{
			{"json", string(document), fromJSON},
			{"json-ascii", asciiOnly(string(document)), fromJSON},
			{"query", "MessageBody=" + url.QueryEscape(sample.Text), fromQuery},
		} {
			b.Run(protocol.name+"/"+sample.Name, func(b *testing.B) {
				buf := make([]byte, len(protocol.request))
				b.SetBytes(int64(len(sample.Text)))
				for b.Loop() {
					copy(buf, protocol.request) // Decoding overwrites the request.
					in, err := protocol.open(buf)
					if err != nil {
						b.Fatal(err)
					}

					var r api.SendMessageRequest
					if err := in.SendMessage(&r); err != nil || len(r.Body) != len(sample.Text) {
						b.Fatal(err, len(r.Body))
					}
				}
			})
		}
	}
}

func BenchmarkEncodeBody(b *testing.B) {
	for _, sample := range testbody.Samples() {
		r := api.ReceiveMessageResult{Messages: []api.ReceivedMessage{{Body: []byte(sample.Text)}}}
		for format, name := range []string{JSON: "json", XML: "xml"} {
			b.Run(name+"/"+sample.Name, func(b *testing.B) {
				var e Encoder
				b.SetBytes(int64(len(sample.Text)))
				for b.Loop() {
					e.Reset(Format(format), "ReceiveMessage", "")
					e.ReceiveMessage(&r)
				}
			})
		}
	}
}
