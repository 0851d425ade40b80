package textfile

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	// MaxSecretBytes bounds a file that holds a token, a password or a key.
	MaxSecretBytes = 1 << 20
	// maxPEMBytes bounds a PEM file. The CA bundle of an operating system has about 250 KiB.
	maxPEMBytes = 4 << 20
)

// Read returns the contents of a file or a pipe of at most maxBytes, which is a whole number of MiB. If they begin with
// the byte order mark of UTF-8 or UTF-16, it returns them as UTF-8 without the mark. Otherwise it changes no byte,
// because a secret need not be valid UTF-8. Its errors are of the type *fs.PathError, and quote none of the contents.
func Read(path string, maxBytes int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read

	raw, err := io.ReadAll(io.LimitReader(f, int64(maxBytes)+1))
	if err != nil {
		return nil, err
	}
	if len(raw) > maxBytes {
		return nil, &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("the file is larger than %d MiB", maxBytes>>20)}
	}

	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), raw)
	if err != nil {
		return nil, &fs.PathError{Op: "decode", Path: path, Err: err}
	}
	return text, nil
}

// ReadPEM is [Read] for certificates and keys. A bundle is often several files joined together, and a PEM parser would
// silently skip a block that follows another file's byte order mark.
func ReadPEM(path string) ([]byte, error) {
	text, err := Read(path, maxPEMBytes)
	return bytes.ReplaceAll(text, []byte("\uFEFF"), nil), err
}
