package codec

import (
	"encoding/base64"
	"strings"
	"testing"
	"unicode/utf8"

	"sqsgate/internal/testing/testbody"
)

// referenceValid is ValidBody in terms of the standard library.
func referenceValid(text string) bool {
	forbidden := func(r rune) bool {
		control := r < ' ' && r != '\t' && r != '\n' && r != '\r'
		return control || r == 0xfffe || r == 0xffff
	}
	return utf8.ValidString(text) && !strings.ContainsFunc(text, forbidden)
}

var longestEscapes = strings.NewReplacer(
	`"`, "&quot;", "&", "&amp;", "<", "&lt;", ">", "&gt;", "\r", "&#xD;", "\n", `\n`, "\t", `\t`, `\`, `\\`,
)

func checkBodyScans(t *testing.T, text string) {
	valid := referenceValid(text)
	if got := ValidBody([]byte(text)); got != valid {
		t.Fatalf("ValidBody(%q) is %v", text, got)
	}

	want := base64.StdEncoding.EncodedLen(len(text))
	if valid {
		want = len(longestEscapes.Replace(text))
	}
	if got := textBytes([]byte(text)); got != int64(want) {
		t.Fatalf("textBytes(%q) is %d, want %d", text, got, want)
	}
}

func TestBodyScansMatchTheStandardLibrary(t *testing.T) {
	for text := range testbody.Texts(3000) {
		checkBodyScans(t, text)
	}
}

// Every byte is tried in every state, with each ending that can tell the resulting states apart.
func TestEveryTextTransition(t *testing.T) {
	prefixes := []string{"", "\x00", "\xc2", "\xe1", "\xf1", "\xe0", "\xed", "\xf0", "\xf4", "\xef", "\xef\xbf"}
	endings := []string{"", "\x80", "\xbf", "\x80\x80", "\xbf\x80", "\xbf\xbf", "\x80\x80\x80", "\xbf\xbf\xbf"}
	for _, prefix := range prefixes {
		for c := range 256 {
			for _, ending := range endings {
				checkBodyScans(t, prefix+string([]byte{byte(c)})+ending)
			}
		}
	}
}

// The fast path for ASCII must not join the two halves of a character.
func TestASCIIWithinACharacter(t *testing.T) {
	letters := strings.Repeat("x", 64)
	for before := range len(letters) {
		for within := range len(letters) {
			checkBodyScans(t, letters[:before]+"\xc3"+letters[:within]+"\xa9"+letters)
		}
	}
}

func FuzzBodyScans(f *testing.F) {
	for text := range testbody.Texts(20) {
		f.Add(text)
	}
	f.Fuzz(checkBodyScans)
}
