package peers

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// entryKind is the type of an entry in a frame.
type entryKind byte

const (
	entryRequest entryKind = iota + 1
	entryResponse
	entryFailure   // the handler failed; the data is the error text
	entryRejection // the request was not started; the data is the reason
	entryCancel    // the response is no longer needed
	entryPing      // the server echoes it
)

// entry is one request, response, cancellation or ping. The client assigns the request IDs.
type entry struct {
	kind entryKind
	id   uint64
	data []byte
	sent func() // called when the outbox has sent or discarded the entry; may be nil
}

func (e *entry) over() {
	if e.sent != nil {
		e.sent()
	}
}

// maxFrame is how many bytes of entries share a frame; a larger entry has one of its own.
const maxFrame = 64 << 10

// errFrame ends a stream.
var errFrame = errors.New("malformed peer frame")

func (e *entry) size() int { return 1 + 2*binary.MaxVarintLen64 + len(e.data) }

// smallFrame is the frame size, in bytes, up to which an entry may keep its whole frame alive.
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

// appendEntry encodes an entry as its kind, ID, data length and data.
func appendEntry(b []byte, e *entry) []byte {
	b = append(b, byte(e.kind))
	b = binary.AppendUvarint(b, e.id)
	b = binary.AppendUvarint(b, uint64(len(e.data)))
	return append(b, e.data...)
}

// eachEntry calls f for each entry of a frame. The entries' data aliases the frame.
func eachEntry(frame []byte, f func(entry)) error {
	for len(frame) > 0 {
		e := entry{kind: entryKind(frame[0])}
		var n int
		frame = frame[1:]
		e.id, n = binary.Uvarint(frame)
		if n <= 0 {
			return errFrame
		}
		frame = frame[n:]
		length, n := binary.Uvarint(frame)
		if n <= 0 || length > uint64(len(frame)-n) {
			return errFrame
		}
		e.data = frame[n : n+int(length)]
		frame = frame[n+int(length):]
		f(e)
	}
	return nil
}
