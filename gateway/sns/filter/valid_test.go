package filter

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

const everyToken = ` {"a\"\\\/\b\f\n\r\t\u09aFé" : [ -0.5e+19, 10E-2, 0, true,false, null, {}, [ ], "" ],"b":{"c":1}} `

func wantSameValidity(t *testing.T, text []byte) {
	if got := valid(text); got != json.Valid(text) {
		t.Fatalf("valid(%.200q) = %v", text, got)
	}
}

// The text is cut at each position, and each possible byte is inserted or substituted there.
func TestValidAgreesWithPackageJSON(t *testing.T) {
	text := []byte(everyToken)
	for i := range text {
		wantSameValidity(t, text[:i])
		wantSameValidity(t, text[i:])
		wantSameValidity(t, slices.Concat(text[:i], text[i+1:]))
		for b := range 256 {
			wantSameValidity(t, slices.Concat(text[:i], []byte{byte(b)}, text[i:]))
			wantSameValidity(t, slices.Concat(text[:i], []byte{byte(b)}, text[i+1:]))
		}
	}

	for _, depth := range []int{maxDepth, maxDepth + 1} {
		wantSameValidity(t, []byte(strings.Repeat("[", depth)+strings.Repeat("]", depth)))
		wantSameValidity(t, []byte(strings.Repeat(`{"":`, depth)+"1"+strings.Repeat("}", depth)))
	}
}

func FuzzValid(f *testing.F) {
	f.Add([]byte(everyToken))
	f.Fuzz(wantSameValidity)
}
