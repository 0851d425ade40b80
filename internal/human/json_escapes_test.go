package human

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestFindDecodesTheEscapesOfJSON(t *testing.T) {
	for _, c := range []struct{ text, match, want string }{ // want is "" if there is no match
		{`{"a":"\u041c\u043E"}`, "Мо", `{"a":"Мо"}`},
		{`{"a":"\u041c"}`, `\u041c`, `{"a":"\u041c"}`},
		{` ["\ud83d\ude00"]`, "😀", ` ["😀"]`},
		{`"a\/b\tc"`, "a/b\tc", "\"a/b\tc\""},
		{`{"Message":"{\"a\":\"\\u00e9\"}"}`, `"a":"é"`, `{"Message":"{"a":"é"}"}`},
		{`["\ud83d\u00e9\u00`, "é", `["\ud83dé\u00`},
		{`["\u00e9\`, "é", `["é\`},
		{`{"a":"x","a":"\u00e9"}` + "\n[1]", "é", `{"a":"x","a":"é"}` + "\n[1]"},
		{`["[\"\\u00e9`, "é", `["["é`},
		{`["[\"[\\\"\\\\u00e9\\\"]\"]"]`, "é", `["["["é"]"]"]`},
		{`{"Message":"[\"\\u00e9\"]"}`, `"\u00e9"`, `{"Message":"["\u00e9"]"}`},
		{`{"Message" : "\"\\u00e9\""}`, "é", `{"Message" : ""é""}`},
		{`["Message","\"\\u00e9\""]`, "é", ""},
		{`{"Message":1,"dir":"\"\\u00e9\""}`, "é", ""},

		// Python writes these numbers by default.
		{`[NaN,"\u00e9",-Infinity]`, "é", `[NaN,"é",-Infinity]`},
		{`{"Message":"[Infinity,\"\\u00e9\"]"}`, "é", `{"Message":"[Infinity,"é"]"}`},

		// A backslash that the message means is not an escape.
		{`{"path":"C:\\u0416x"}`, "Ж", ""},
		{`{"dir":"C:\\temp\\new"}`, "temp", `{"dir":"C:\temp\new"}`},
		{`{"dir":"C:\\temp\\new"}`, "\t", ""},
		{`{"dir":"\"C:\\temp\""}`, "temp", `{"dir":""C:\temp""}`},
		{`{"Message":"[\"C:\\\\u0416x\"]"}`, "Ж", ""},
		{`["[\"\\u00e9"]`, "é", ""},
		{`["[ERROR] \"\\u00e9\""]`, "é", ""},
		{`[ERROR] "C:\temp"`, "temp", `[ERROR] "C:\temp"`},
		{`[1] "C:\u0416\x"`, "Ж", ""},

		// The characters of an escape are not text.
		{`{"t":"\u0417"}`, "0417", ""},
		{`{"t":"a\temp"}`, "temp", ""},
		{`{"Message":"[\"\\u0417\"]"}`, "0417", ""},

		{`plain \u00e9`, "é", ""},
		{`{"a":"\u00e8"}`, "é", ""},
		{"", "é", ""},
	} {
		got, found := Find([]byte(c.text), []byte(c.match))
		want := c.want
		if want == "" {
			want = c.text
		}
		if string(got) != want || found != (c.want != "") {
			t.Errorf("Find(%s, %s) = %s, %v, want %s", c.text, c.match, got, found, c.want)
		}
	}
}

func TestReadableJSONKeepsTheRequiredEscapes(t *testing.T) {
	for text, want := range map[string]string{
		`["\u00e9\u0020\u003c\/"]`:          `["é </"]`,
		`["\"\u0022\n\u001f\\u00e9\ud83d"]`: `["\"\u0022\n\u001f\\u00e9\ud83d"]`,
		`{"m":"[\"\\u00e9\\n\\\\u00e9\"]"}`: `{"m":"[\"é\\n\\\\u00e9\"]"}`,
		`["\u0041", "trunc`:                 `["A", "trunc`,
		`[ERROR] "\u00e9"`:                  `[ERROR] "\u00e9"`,
		`plain \u00e9`:                      `plain \u00e9`,
	} {
		if got := ReadableJSON([]byte(text)); string(got) != want {
			t.Errorf("ReadableJSON(%s) = %s, want %s", text, got, want)
		}
	}
}

// In JSON, and in JSON inside a notification, a search finds a character exactly if the string has it.
func FuzzFind(f *testing.F) {
	f.Add(`C:\u0416x`, 'Ж')
	f.Add("<\t\"", '3')
	f.Add(`["\`, 'é')
	f.Fuzz(func(t *testing.T, text string, char rune) {
		Find([]byte(text), []byte(string(char))) // Any text is safe to search.
		ReadableJSON([]byte(text))
		if !utf8.ValidString(text) || strings.ContainsRune(`-["\]`, char) {
			return
		}

		body := "-" + text // The string itself is not JSON.
		for range 2 {
			encoded, _ := json.Marshal([]string{body}) // Strings can always be encoded.
			body = string(encoded)
			_, found := Find(encoded, []byte(string(char)))
			if found != strings.Contains(text, string(char)) || !json.Valid(ReadableJSON(encoded)) {
				t.Errorf("%s has %q: %v; it is shown as %s", body, char, found, ReadableJSON(encoded))
			}
		}
	})
}
