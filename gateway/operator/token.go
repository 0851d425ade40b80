package operator

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
)

// encodeToken returns the base64 of raw and its CRC-32. It may append to raw.
func encodeToken(raw []byte) string {
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(raw, crc32.ChecksumIEEE(raw)))
}

// decodeToken reverses encodeToken. ok is false if the token is corrupt.
func decodeToken(token string) (raw []byte, ok bool) {
	raw, err := base64.RawURLEncoding.DecodeString(token)
	size := len(raw) - crc32.Size
	if err != nil || size < 0 || crc32.ChecksumIEEE(raw[:size]) != binary.BigEndian.Uint32(raw[size:]) {
		return nil, false
	}
	return raw[:size], true
}

// varints decodes a sequence of varints. After an error, it discards the remaining input.
type varints struct {
	rest   []byte
	failed bool
}

func (r *varints) next(maximum uint64) uint64 {
	value, size := binary.Uvarint(r.rest)
	if size <= 0 || value > maximum {
		*r = varints{failed: true}
		return 0
	}
	r.rest = r.rest[size:]
	return value
}
