package testcheck

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"
	"unicode/utf16"
)

// InEachEncoding runs a test for UTF-8 and for each encoding with a byte order mark. save writes a text to a new file in
// that encoding, and returns its path.
func InEachEncoding(t *testing.T, test func(t *testing.T, save func(text string) string)) {
	t.Helper()
	for name, encode := range map[string]func(string) []byte{
		"UTF-8":             func(text string) []byte { return []byte(text) },
		"UTF-8 with a mark": func(text string) []byte { return []byte("\ufeff" + text) },
		"UTF-16LE":          func(text string) []byte { return markedUTF16(binary.LittleEndian, text) },
		"UTF-16BE":          func(text string) []byte { return markedUTF16(binary.BigEndian, text) },
	} {
		t.Run(name, func(t *testing.T) {
			test(t, func(text string) string {
				path := filepath.Join(t.TempDir(), "file")
				Must(t, os.WriteFile(path, encode(text), 0o600))
				return path
			})
		})
	}
}

func markedUTF16(order binary.AppendByteOrder, text string) (raw []byte) {
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		raw = order.AppendUint16(raw, unit)
	}
	return raw
}
