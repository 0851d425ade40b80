package migrate

import (
	"io"
	"strings"
	"testing"
)

// No file panics, hangs, or puts a control character into a note.
func FuzzElasticMQ(f *testing.F) {
	for _, text := range []string{
		`queues { a { delay = 1s, tags { b = "c" } } }`, "queues.\"a\\u001b[2J\" {}", `{ queues { a { deadLettersQueue {} } } }`,
		"a = [[", "a { b = ${a} }", `a = """`, "a = ${", `a = "`, "}", "queues {} ]", strings.Repeat("a.", 1000), strings.Repeat("a {", 1000),
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		plan, err := readElasticMQ(text)
		if err != nil {
			return
		}
		plan.Link(true)
		var notes strings.Builder
		if err := plan.WriteYAML(io.Discard, &notes); err != nil {
			t.Error(err)
		}
		if strings.ContainsFunc(notes.String(), func(r rune) bool { return r < ' ' && r != '\n' }) {
			t.Errorf("notes: %q", notes.String())
		}
	})
}
