package wire

import (
	"encoding/json"
	"encoding/xml"
	"strings"
	"testing"

	"sqsgate/internal/testing/testbody"
	"sqsgate/internal/testing/testcheck"
)

// These convert the standard library's choices among equivalent escapes to those of the responses.
var (
	fromStandardJSON = strings.NewReplacer(
		`\\`, `\\`, `\b`, `\u0008`, `\f`, `\u000c`, `\ufffd`, "\ufffd", `\u2028`, "\u2028", `\u2029`, "\u2029",
		`\u003c`, "<", `\u003e`, ">", `\u0026`, "&",
	)
	fromStandardXML = strings.NewReplacer("&#34;", "&quot;", "&#39;", "'", "&#x9;", "\t", "&#xA;", "\n")
)

// checkEscapes compares both encodings of a text with the standard library's, byte for byte.
func checkEscapes(t *testing.T, text string) {
	quoted, err := json.Marshal(text)
	testcheck.Must(t, err)

	want := fromStandardJSON.Replace(string(quoted))
	if got := string(appendJSON([]byte(`"`), []byte(text))) + `"`; got != want {
		t.Fatalf("%q in JSON is %q, want %q", text, got, want)
	}

	var escaped strings.Builder
	testcheck.Must(t, xml.EscapeText(&escaped, []byte(text)))

	want = "<a>" + fromStandardXML.Replace(escaped.String())
	if got := string(appendXML([]byte("<a>"), []byte(text))); got != want {
		t.Fatalf("%q in XML is %q, want %q", text, got, want)
	}
}

func TestEscapesMatchTheStandardLibrary(t *testing.T) {
	t.Parallel()
	for text := range testbody.Texts(2000) {
		checkEscapes(t, text)
	}

	// Some of these fill whole blocks with the longest escape.
	for c := range 256 {
		checkEscapes(t, strings.Repeat(string([]byte{byte(c)}), 3*blockBytes))
	}
}

func FuzzEscapes(f *testing.F) {
	for text := range testbody.Texts(20) {
		f.Add(text)
	}
	f.Fuzz(checkEscapes)
}
