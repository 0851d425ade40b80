package main

import "testing"

func TestWantedStatus(t *testing.T) {
	for line, want := range map[string]string{
		"404 200 400 | GET /":      "200",
		"404 405 400 | GET /":      "400",
		"200 202 404 | GET /":      "202",
		"  0   2   1 | sqsgate":    "0",
		"  0   2 -> 2 | sqsgate":   "2",
		"  2   1 | sqsgate a|b->c": "1",
		"| sqsgate":                "a recorded status",
	} {
		text := "# above\n\n" + line + "\n# below\n"
		parsed, err := parseTable(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := parsed.rows[0].want(); got != want || parsed.String() != text {
			t.Errorf("%q wants %s, not %s, and is written as %q", line, got, want, parsed)
		}
	}
}
