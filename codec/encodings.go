package codec

import (
	"fmt"
	"maps"
	"strconv"
)

// Built-in values of BodyEncoding.
const (
	encodingGzip   = "gzip"
	encodingLzop   = "lzop"
	encodingZstd   = "zstd"
	encodingBase64 = "base64"
)

const (
	// encodingLZ4 is the conventional name of a custom codec for LZ4 frames. Decode
	// always supports it, but the gateway uses it only if it is configured.
	encodingLZ4 = "lz4"
	// encodingEnvelope is the codec number of Envelope. An SQS endpoint without support for envelopes reports this number as
	// the encoding.
	encodingEnvelope = "10077"
)

const (
	firstCustom     = 10000
	maxEncodingName = 64
)

// Encodings says how records are presented as SQS messages. It maps codec numbers to BodyEncoding values. The zero value
// names the Topic API's standard codecs and formats other numbers in decimal.
type Encodings struct {
	// OmitHeaders keeps a Topic API writer's own metadata items out of the message attributes.
	OmitHeaders bool

	custom map[int32]string
}

// NewEncodings returns Encodings with the given names for custom codecs. A number must be
// at least 10000 and must not be [Envelope]. A name must be 1 to 64 characters of
// [A-Za-z0-9._-], not all digits, unique, and not the name of a built-in encoding.
func NewEncodings(custom map[int32]string) (Encodings, error) {
	taken := make(map[string]bool, len(custom))
	for number, name := range custom {
		switch {
		case number < firstCustom:
			return Encodings{}, fmt.Errorf("custom codec %d: numbers below %d are reserved", number, firstCustom)
		case number == Envelope:
			return Encodings{}, fmt.Errorf("custom codec %d: the number is reserved for the attribute envelope", number)
		case !validEncodingName(name):
			return Encodings{}, fmt.Errorf("custom codec %d: %q is not a valid name", number, name)
		case taken[name] || builtIn(name):
			return Encodings{}, fmt.Errorf("custom codec %d: name %q is taken", number, name)
		}
		taken[name] = true
	}
	return Encodings{custom: maps.Clone(custom)}, nil
}

// Name returns the BodyEncoding for a codec: "base64" for Raw, the name of a standard or
// custom codec, and otherwise the number in decimal.
func (e Encodings) Name(codec int32) string {
	switch codec {
	case 0, Raw:
		return encodingBase64
	case Gzip:
		return encodingGzip
	case Lzop:
		return encodingLzop
	case Zstd:
		return encodingZstd
	}
	if name, ok := e.custom[codec]; ok {
		return name
	}
	return strconv.FormatInt(int64(codec), 10)
}

// builtIn reports whether an encoding has the same meaning at every gateway.
func builtIn(name string) bool {
	switch name {
	case encodingGzip, encodingLzop, encodingZstd, encodingBase64, encodingEnvelope:
		return true
	}
	return false
}

// validCustomEncoding reports whether name is a valid codec name or a codec number.
func validCustomEncoding(name string) bool {
	_, err := strconv.ParseUint(name, 10, 31)
	return err == nil || validEncodingName(name)
}

func validEncodingName(name string) bool {
	if name == "" || len(name) > maxEncodingName {
		return false
	}
	other := false
	for _, c := range []byte(name) {
		switch {
		case '0' <= c && c <= '9':
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', c == '.', c == '_', c == '-':
			other = true
		default:
			return false
		}
	}
	return other
}
