package wire

import (
	"encoding/json"
	"fmt"
	"iter"
	"strings"
	"testing"
	"unicode/utf8"

	"sqsgate/internal/testing/testbody"
)

// escapedTexts yields the insides of JSON strings. Every second one has an error or ends early.
func escapedTexts(count int) iter.Seq[string] {
	valid := strings.Fields(`\" \\ \/ \b \f \n \r \t \u0000 \u0022 \u005C \u007f \u0080 \u07FF \u0800 \uffff
		\ud83d\ude00 \ud800 \udfff u ! # [ ] ¢ № 😀`)
	invalid := []string{`"`, `\`, `\x`, `\U0041`, `\u`, `\ug000`, `\u0G00`, `\u00:0`, `\u000/`, "\x00", "\n", "\x1f"}
	return testbody.Mixtures(count, valid, invalid)
}

// checkQuoted compares the parser with encoding/json on a string that begins with text.
func checkQuoted(t *testing.T, text string) {
	if !utf8.ValidString(text) {
		return // NewJSON rejects it.
	}

	for _, ending := range []string{``, `"`, `","QueueUrl":"http://h/0/q"}`} {
		document := `"` + text + ending

		var want string
		decoder := json.NewDecoder(strings.NewReader(document))
		wantErr := decoder.Decode(&want)

		p := parser{buf: []byte(document)}
		got, err := p.quoted()
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("%q: error %v, with encoding/json %v", document, err, wantErr)
		}
		if err != nil {
			continue
		}

		if replaced(string(got)) != want {
			t.Fatalf("%q is decoded as %q, want %q", document, got, want)
		}
		if rest := string(p.buf[p.pos:]); rest != document[decoder.InputOffset():] {
			t.Fatalf("%q leaves %q unread", document, rest)
		}
	}
}

func TestQuotedMatchesTheStandardLibrary(t *testing.T) {
	t.Parallel()
	for text := range escapedTexts(2000) {
		checkQuoted(t, text)
	}
}

// An error names the same byte on the fast path, which begins after some escapes.
func TestErrorPositionAfterEscapes(t *testing.T) {
	t.Parallel()
	for fault, offset := range map[string]int{"\n": 0, `\x`: 2, `\u12x`: 2, `\ud800\u12x`: 8} {
		for escapes := range 3 * wordBytes {
			before := `"` + strings.Repeat(`\"a`, escapes)
			p := parser{buf: []byte(before + fault + strings.Repeat("x", 40) + `"`)}

			want := fmt.Sprintf("The request is not valid JSON, at byte %d.", len(before)+offset)
			if _, err := p.quoted(); err == nil || err.Error() != want {
				t.Fatalf("%q: %v, want %s", before+fault, err, want)
			}
		}
	}
}

func FuzzQuoted(f *testing.F) {
	for text := range escapedTexts(20) {
		f.Add(text)
	}
	f.Fuzz(checkQuoted)
}
