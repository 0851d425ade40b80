package peers

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// entryKind is what an entry of a frame is.
type entryKind byte

const (
	entryRequest entryKind = iota + 1
	entryAnswer
	entryFailure // the handler failed; the text says why
	entryRefusal // the request was not begun; the text says why
	entryCancel  // the answer is not needed any more
	entryPing    // the server sends it back
)

// entry is one request, answer or cancellation. The client numbers its requests.
type entry struct {
	kind entryKind
	id   uint64
	data []byte
	sent func() // of an outbox; may be nil
}

func (e *entry) over() {
	if e.sent != nil {
		e.sent()
	}
}

// maxFrame is how many bytes of entries share a frame; a larger entry has one of its own.
const maxFrame = 64 << 10

// errFrame ends a stream.
var errFrame = errors.New("the frame of a peer cannot be read")

func (e *entry) size() int { return 1 + 2*binary.MaxVarintLen64 + len(e.data) }

// smallFrame is the size up to which an entry may keep its whole frame alive, bytes.
const smallFrame = 4 << 10

// detached returns e with a copy of its data if that is a small part of a large frame. A request
// is counted by its own size, and a long poll lasts much longer than the others of its frame.
func (e *entry) detached(frameBytes int) entry {
	own := *e
	if frameBytes > smallFrame && len(e.data) < frameBytes/2 {
		own.data = bytes.Clone(e.data)
	}
	return own
}

// appendEntry writes: kind, id, length of the data, data.
func appendEntry(b []byte, e *entry) []byte {
	b = append(b, byte(e.kind))
	b = binary.AppendUvarint(b, e.id)
	b = binary.AppendUvarint(b, uint64(len(e.data)))
	return append(b, e.data...)
}

// eachEntry reads a frame. The data of entries are parts of it.
func eachEntry(frame []byte, f func(entry)) error {
	for len(frame) > 0 {
		e := entry{kind: entryKind(frame[0])}
		var n int
		frame = frame[1:]
		if e.id, n = binary.Uvarint(frame); n <= 0 {
			return errFrame
		}
		frame = frame[n:]
		length, n := binary.Uvarint(frame)
		if n <= 0 || length > uint64(len(frame)-n) {
			return errFrame
		}
		e.data, frame = frame[n:n+int(length)], frame[n+int(length):]
		f(e)
	}
	return nil
}
