package human

import "testing"

func TestFindDecodesTheEscapesOfJSON(t *testing.T) {
	for _, c := range []struct{ text, match, want string }{ // want is "" if there is no match
		{`{"a":"\u041c\u043E"}`, "Мо", `{"a":"Мо"}`},
		{`{"a":"\u041c"}`, `\u041c`, `{"a":"\u041c"}`},
		{` ["\ud83d\ude00"]`, "😀", ` ["😀"]`},
		{`"a\/b\tc"`, "a/b\tc", "\"a/b\tc\""},
		{`{"Message":"{\"a\":\"\\u00e9\"}"}`, `"a":"é"`, `{"Message":"{"a":"é"}"}`},
		{`["\ud83d\u00e9\uzzzz\x\u00`, "é", `["\ud83dé\uzzzz\x\u00`},
		{`["\u00e9\`, "é", `["é\`},
		{`["\\\\u00e9"]`, "é", `["é"]`},
		{`["\\\\\\\\u00e9"]`, "é", ""},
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
		`plain \u00e9`:                      `plain \u00e9`,
	} {
		if got := ReadableJSON([]byte(text)); string(got) != want {
			t.Errorf("ReadableJSON(%s) = %s, want %s", text, got, want)
		}
	}
}
