package human

import "testing"

func TestUnprintableTextIsEscaped(t *testing.T) {
	for _, c := range []struct{ in, line, lines string }{
		{`{"a": "é 世界 \d"}`, `{"a": "é 世界 \d"}`, `{"a": "é 世界 \d"}`},
		{"a\n\tb\r", `a\n\tb\r`, "a\n\tb\\r"},
		{"\x1b[2J\a\x7f\u009b", `\x1b[2J\a\x7f\u009b`, `\x1b[2J\a\x7f\u009b`},
		{"\u202egpj\u2028", `\u202egpj\u2028`, `\u202egpj\u2028`},
		{"می\u200cروم 👩\u200d💻", "می\u200cروم 👩\u200d💻", "می\u200cروم 👩\u200d💻"},
		{"a\u200cb é\u200d\u200dé\u200c", `a\u200cb é\u200d\u200dé\u200c`, `a\u200cb é\u200d\u200dé\u200c`},
		{"\xff\xc3 \ufffd", "\\xff\\xc3 \ufffd", "\\xff\\xc3 \ufffd"},
	} {
		if got := Line(c.in); got != c.line {
			t.Errorf("Line(%q) = %q, want %q", c.in, got, c.line)
		}
		if got := Lines(c.in); got != c.lines {
			t.Errorf("Lines(%q) = %q, want %q", c.in, got, c.lines)
		}
	}
}

func TestUnprintableCharactersInJSONAreEscaped(t *testing.T) {
	got := string(JSON([]byte("{\n  \"a\": \"é\x7f\u009b\u202e\U000e0001\"\n}")))
	if want := "{\n  \"a\": \"é" + `\u007f\u009b\u202e\udb40\udc01` + "\"\n}"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
