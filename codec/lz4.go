package codec

import (
	"bytes"

	"github.com/pierrec/lz4/v4"
)

// unlz4 decodes one or more LZ4 frames, as written by the lz4 program and most stream
// writers, and verifies their checksums. The raw block format, which does not record its
// decoded length, is not supported.
//
// The reader holds two blocks of the size in the frame header, at most 4 MiB each (8 MiB
// in the legacy format).
func unlz4(stored []byte, limit int) ([]byte, error) {
	r := lz4.NewReader(bytes.NewReader(stored))
	defer r.Reset(nil) // returns the blocks to their pool, also after an error
	return readAll(r, usualRatio*len(stored), limit)
}
