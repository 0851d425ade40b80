package packed

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/tinylib/msgp/msgp"
)

// maxValues limits the values in a message, including nested ones. Ten SQS messages with the
// maximum of metadata use a third of it.
const maxValues = 1 << 18

var (
	errLengths = errors.New("a length in the message exceeds the remaining data")
	errMany    = fmt.Errorf("the message has more than %d values", maxValues)
	errType    = errors.New("the message has a value of unknown type")
)

// Unmarshal decodes a message. Its memory use is proportional to the size of data.
func Unmarshal(data []byte, into msgp.Unmarshaler) error {
	if err := check(data); err != nil {
		return err
	}
	_, err := into.UnmarshalMsg(data)
	return err
}

// check validates the lengths in a message without decoding it. Every value takes at least one
// byte, so the number of outstanding values cannot exceed the remaining bytes.
func check(data []byte) error {
	values := 0
	for left := uint64(1); left > 0; left-- {
		values++
		if values > maxValues {
			return errMany
		}
		if len(data) == 0 {
			return errLengths
		}
		bytes, inner, err := head(data)
		if err != nil {
			return err
		}
		if bytes > uint64(len(data)) {
			return errLengths
		}
		data = data[bytes:]
		left += inner
		if left-1 > uint64(len(data)) {
			return errLengths
		}
	}
	return nil
}

// head returns the size of the first value, excluding nested values, and the number of values
// nested directly in it. A type that the specification does not define is an error.
func head(data []byte) (bytes, inner uint64, err error) {
	switch c := data[0]; {
	case c <= 0x7f, c >= 0xe0: // small integers
		return 1, 0, nil
	case c == 0xc0, c == 0xc2, c == 0xc3: // nil, booleans
		return 1, 0, nil
	case c <= 0x8f: // fixmap
		return 1, 2 * uint64(c&0xf), nil
	case c <= 0x9f: // fixarray
		return 1, uint64(c & 0xf), nil
	case c <= 0xbf: // fixstr
		return 1 + uint64(c&0x1f), 0, nil
	case c >= 0xc4 && c <= 0xc6: // bytes
		return measured(data, 1<<(c-0xc4), 0)
	case c >= 0xc7 && c <= 0xc9: // an extension, with its type
		return measured(data, 1<<(c-0xc7), 1)
	case c == 0xca || c == 0xcb: // floats
		return 1 + 4<<(c-0xca), 0, nil
	case c >= 0xcc && c <= 0xcf: // unsigned integers
		return 1 + 1<<(c-0xcc), 0, nil
	case c >= 0xd0 && c <= 0xd3: // integers
		return 1 + 1<<(c-0xd0), 0, nil
	case c >= 0xd4 && c <= 0xd8: // fixext, with its type
		return 2 + 1<<(c-0xd4), 0, nil
	case c >= 0xd9 && c <= 0xdb: // a string
		return measured(data, 1<<(c-0xd9), 0)
	case c >= 0xdc: // arrays and maps
		width := 2 << (c & 1)
		n, err := length(data, width)
		if c >= 0xde {
			n *= 2
		}
		return 1 + uint64(width), n, err
	}
	return 0, 0, errType
}

// measured returns the size of a value that consists of a type byte, a length of width bytes, more bytes of header
// and the data. Such a value has no nested values, so inner is 0.
func measured(data []byte, width int, more uint64) (bytes, inner uint64, err error) {
	n, err := length(data, width)
	return 1 + uint64(width) + more + n, 0, err
}

func length(data []byte, width int) (uint64, error) {
	if len(data) < 1+width {
		return 0, errLengths
	}
	var n [8]byte
	copy(n[8-width:], data[1:1+width])
	return binary.BigEndian.Uint64(n[:]), nil
}
