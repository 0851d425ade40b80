package members

import (
	"encoding/binary"
	"fmt"
)

// This file is needed only to read the heartbeat log of release 0.2.

// format is the version of the bytes of a record (FORMAT.md).
const format = 1

// Append appends the bytes of r to b. The error names a text that is too long
// or a kind that does not exist.
func (r Record) Append(b []byte) ([]byte, error) {
	if r.Kind < Join || r.Kind > Expel {
		return b, fmt.Errorf("members: kind %d does not exist", r.Kind)
	}
	if len(r.Name) > MaxName || len(r.Peer) > MaxPeer {
		return b, fmt.Errorf("members: name of %d and peer of %d bytes, at most %d and %d", len(r.Name), len(r.Peer), MaxName, MaxPeer)
	}
	b = append(b, format, byte(r.Kind))
	b = append(b, r.Member[:]...)
	switch r.Kind {
	case Join, Beat:
		b = binary.BigEndian.AppendUint32(b, r.Protocols.Min)
		b = binary.BigEndian.AppendUint32(b, r.Protocols.Max)
		b = append(append(b, byte(len(r.Name))), r.Name...)
		b = append(append(b, byte(len(r.Peer))), r.Peer...)
	case Expel:
		b = binary.BigEndian.AppendUint64(b, uint64(r.Last)) //nolint:gosec // the bits of an offset
	case Leave:
	}
	return b, nil
}

// Decode parses exactly one record. The error wraps
// [ErrFormat] and says what is wrong.
func Decode(b []byte) (Record, error) {
	const head = 2 + len(ID{})
	if len(b) < head {
		return Record{}, fmt.Errorf("%w: %d bytes, at least %d", ErrFormat, len(b), head)
	}
	if b[0] != format {
		return Record{}, fmt.Errorf("%w: format %d", ErrFormat, b[0])
	}
	r := Record{Kind: Kind(b[1]), Member: ID(b[2:head])}
	b = b[head:]
	ok := true
	switch r.Kind {
	case Join, Beat:
		if len(b) < 8 {
			return Record{}, fmt.Errorf("%w: kind %d without protocols", ErrFormat, r.Kind)
		}
		r.Protocols = Protocols{Min: binary.BigEndian.Uint32(b), Max: binary.BigEndian.Uint32(b[4:])}
		b = b[8:]
		if r.Name, b, ok = text(b); ok {
			r.Peer, b, ok = text(b)
		}
	case Expel:
		ok = len(b) >= 8
		if ok {
			r.Last = int64(binary.BigEndian.Uint64(b)) //nolint:gosec // the bits of an offset
			b = b[8:]
		}
	case Leave:
	default:
		return Record{}, fmt.Errorf("%w: kind %d", ErrFormat, r.Kind)
	}
	if !ok {
		return Record{}, fmt.Errorf("%w: kind %d is cut short", ErrFormat, r.Kind)
	}
	if len(b) > 0 {
		return Record{}, fmt.Errorf("%w: %d bytes behind its end", ErrFormat, len(b))
	}
	return r, nil
}

// text takes a length-prefixed string from the front of b.
func text(b []byte) (s string, rest []byte, ok bool) {
	if len(b) == 0 || len(b)-1 < int(b[0]) {
		return "", b, false
	}
	n := 1 + int(b[0])
	return string(b[1:n]), b[n:], true
}
