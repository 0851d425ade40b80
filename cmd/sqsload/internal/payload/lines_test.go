package payload

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"sqsgate/internal/testing/testcheck"
)

const twoLines = `{"city":"Zürich"}` + "\n" + `[1, 2]`

func readText(t *testing.T, text string) ([]Line, error) {
	t.Helper()
	return ReadBodies(writeFile(t, text))
}

func writeFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "events.jsonl")
	testcheck.Must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestReadLinesAsEditorsSaveThem(t *testing.T) {
	windows := strings.ReplaceAll(twoLines+"\n", "\n", "\r\n")
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
	testcheck.Must(t, err)

	for name, text := range map[string]string{
		"clean":            twoLines + "\n",
		"no final newline": twoLines,
		"BOM":              "\uFEFF" + twoLines,
		"CRLF":             windows,
		"blank lines":      "\n" + strings.ReplaceAll(twoLines, "\n", " \n\t\n  ") + "\n\n",
		"UTF-16":           utf16,
	} {
		lines, err := readText(t, text)
		if err != nil || len(lines) != 2 || string(lines[0].Body)+"\n"+string(lines[1].Body) != twoLines {
			t.Errorf("%s: %v, %v", name, lines, err)
		}
	}
}

func TestLinesMayBeArrays(t *testing.T) {
	if lines, err := readText(t, "[1]\n[2]\n"); err != nil || len(lines) != 2 {
		t.Errorf("%v, %v", lines, err)
	}
}

func TestReadLinesNamesTheCause(t *testing.T) {
	for _, tc := range []struct{ text, want string }{
		{"", "has no messages"},
		{"\uFEFF\r\n", "has no messages"},
		{`[{"a":1},{"a":2}]`, "one JSON array"},
		{"\n[\n  {\"a\": 1},\n  {\"a\": 2}\n]\n", "one JSON array"},
		{"{\n  \"a\": 1\n}\n", "line 1 is not one JSON value"},
		{"{}\n\n{\"a\":", "line 3 is not one JSON value, because the file is truncated"},
		{"{\"a\":\n{}", "jq -c puts each value"},
		{"\x1f\x8b\x08\x00", "compressed with gzip"},
		{"\x28\xb5\x2f\xfd\x04", "compressed with zstd"},
		{"{}\n" + exported, "line 2 is a whole message in the format of sqsgate peek --json, not a body; pass the file with --message-file"},
		{`{"body":{"text":"a"},"attributes":[{"name":"n","value":"v"}]}`, "with --message-file"},
		{"{}\n\"Z\xfcrich\"", "line 2 is not UTF-8"},
		{"{}\n\"" + strings.Repeat("x", MaxBody-1) + `"`, "line 2 has 1048577 bytes"},
		{strings.Repeat("1\n", maxLines+1), "more than 1000000 messages"},
	} {
		_, err := readText(t, tc.text)
		if err == nil || !strings.Contains(err.Error(), tc.want) || !strings.Contains(err.Error(), "events.jsonl") {
			t.Errorf("%.40q: %v, want %q", tc.text, err, tc.want)
		}
	}
}
