package codec

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"strconv"
	"sync"
)

// DefaultMaxBytes is the default size limit of a decoded body.
const DefaultMaxBytes = 64 << 20

// Every decoding error wraps one of these errors and names the encoding.
var (
	// ErrTooLarge means that the decoded body exceeds the size limit.
	ErrTooLarge = errors.New("decoded body is too large")
	// ErrUnknownEncoding means that there is no decoder for the encoding.
	ErrUnknownEncoding = errors.New("unknown body encoding")
	// ErrCorrupted means that the body does not match its encoding, fails a checksum, is
	// truncated, or needs an unsupported feature such as a dictionary or a filter. A
	// retry fails in the same way.
	ErrCorrupted = errors.New("body is corrupted")
)

// NewReader returns a reader that decompresses the stored bytes. If the reader is an io.Closer, it is closed after use.
type NewReader func(stored io.Reader) (io.Reader, error)

// DecoderOptions configure a [Decoder]. The zero value is ready for use.
type DecoderOptions struct {
	// MaxBytes is the size limit of a decoded body. The default is [DefaultMaxBytes]. A
	// larger body fails with [ErrTooLarge]. The limit also bounds memory, whatever sizes
	// the body declares: a Decode call holds at most three times MaxBytes plus 20 MiB, in
	// addition to the stored bytes (three quarters of the base64 text).
	MaxBytes int
	// Custom holds decoders for additional codecs. The key is the codec's name in the
	// gateway's configuration ("brotli" for {10010: brotli}), or its decimal number
	// ("10010") if it has no name. Of the supported encodings, only "lz4" can be
	// replaced. MaxBytes limits a custom decoder's output but not its own memory use.
	// The functions may be called concurrently.
	Custom map[string]NewReader
}

func (o DecoderOptions) withDefaults() DecoderOptions {
	o.MaxBytes = cmp.Or(o.MaxBytes, DefaultMaxBytes)
	return o
}

func (o DecoderOptions) validate() error {
	// The limit of MaxInt/2 keeps sums of sizes from overflowing.
	if o.MaxBytes < 1 || o.MaxBytes > math.MaxInt/2 {
		return fmt.Errorf("MaxBytes is %d, want 1 to %d", o.MaxBytes, math.MaxInt/2)
	}
	for name, custom := range o.Custom {
		switch {
		case !validCustomEncoding(name):
			return fmt.Errorf("custom encoding %.64q: want 1-%d of A-Za-z0-9._-", name, maxEncodingName)
		case builtIn(name):
			return fmt.Errorf("custom encoding %q: the name is reserved for a built-in encoding", name)
		case custom == nil:
			return fmt.Errorf("custom encoding %q: its decoder is nil", name)
		}
	}
	return nil
}

// Decoder decodes the bodies of messages received through SQS. Create one with
// [NewDecoder]. It is safe for concurrent use. Unlike the function [Decode], it reuses
// decompressors between calls.
type Decoder struct {
	limit  int
	custom map[string]NewReader
	gzip   sync.Pool // of *gzip.Reader
	zstd   sync.Pool // of *zstd.Decoder
}

// NewDecoder validates the options and returns a Decoder.
func NewDecoder(o DecoderOptions) (*Decoder, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("creating a body decoder: %w", err)
	}
	return &Decoder{limit: o.MaxBytes, custom: maps.Clone(o.Custom)}, nil
}

// Decode returns the original bytes of a message received through SQS, as they were
// before the Topic API writer compressed them. body is the message's Body, and encoding
// is its BodyEncoding attribute, or "" if it has none. With aws-sdk-go-v2:
//
//	codec.Decode(aws.ToString(m.Body), m.Attributes["BodyEncoding"])
//
// The supported encodings are "" (plain text), "base64", "gzip", "zstd", "lzop" and "lz4"
// (LZ4 frames, if the gateway's configuration gives that name to a custom codec). Decode
// also accepts "10077", which other SQS endpoints report for an [Envelope] record; it
// returns the body and discards the attributes.
//
// The result is limited to [DefaultMaxBytes]. Every error wraps [ErrTooLarge],
// [ErrUnknownEncoding] or [ErrCorrupted]. Use a [Decoder] for another limit or more codecs.
func Decode(body, encoding string) ([]byte, error) {
	d := Decoder{limit: DefaultMaxBytes}
	return d.Decode(body, encoding)
}

// Decode is like the function [Decode], but uses the Decoder's options.
func (d *Decoder) Decode(body, encoding string) ([]byte, error) {
	out, err := d.decode(body, encoding)
	return d.result(out, encoding, err)
}

// Decompress is like [Decoder.Decode], but takes the stored bytes of a [Record.Compressed] record instead of their base64
// text. It does not modify them.
func (d *Decoder) Decompress(stored []byte, encoding string) ([]byte, error) {
	if !d.decompresses(encoding) {
		return nil, unknownEncoding(encoding)
	}
	if encoding == encodingZstd {
		stored = bytes.Clone(stored) // unzstd modifies its input
	}

	out, err := d.decompress(stored, encoding)
	return d.result(out, encoding, err)
}

// result wraps the error of a decoding in one of the exported errors.
func (d *Decoder) result(out []byte, encoding string, err error) ([]byte, error) {
	switch {
	case err == nil:
		return out, nil
	case errors.Is(err, ErrTooLarge):
		return nil, fmt.Errorf("decoding %.64q body: %w: more than %d bytes", encoding, ErrTooLarge, d.limit)
	case errors.Is(err, ErrUnknownEncoding):
		return nil, err
	default:
		return nil, fmt.Errorf("decoding %.64q body: %w: %w", encoding, ErrCorrupted, err)
	}
}

func (d *Decoder) decode(body, encoding string) ([]byte, error) {
	switch {
	case encoding == "":
		if len(body) > d.limit {
			return nil, ErrTooLarge
		}
		return []byte(body), nil
	case encoding == encodingBase64:
		return unbase64(body, d.limit)
	case !d.decompresses(encoding):
		return nil, unknownEncoding(encoding)
	}
	stored, err := storedBytes(body)
	if err != nil {
		return nil, err
	}
	return d.decompress(stored, encoding)
}

// decompresses reports whether decompress supports an encoding.
func (d *Decoder) decompresses(encoding string) bool {
	return d.custom[encoding] != nil || encoding == encodingLZ4 || (builtIn(encoding) && encoding != encodingBase64)
}

func (d *Decoder) decompress(stored []byte, encoding string) ([]byte, error) {
	custom := d.custom[encoding]
	switch {
	case custom != nil:
		return d.readCustom(custom, stored)
	case encoding == encodingEnvelope:
		e, err := open(stored)
		if len(e.body) > d.limit {
			return nil, ErrTooLarge
		}
		return e.body, err
	case len(stored) == 0: // Some compressors write nothing for an empty message.
		return []byte{}, nil
	}
	switch encoding {
	case encodingGzip:
		return d.gunzip(stored)
	case encodingZstd:
		return d.unzstd(stored)
	case encodingLzop:
		return unlzop(stored, d.limit)
	default:
		return unlz4(stored, d.limit)
	}
}

func (d *Decoder) readCustom(custom NewReader, stored []byte) ([]byte, error) {
	r, err := custom(bytes.NewReader(stored))
	if err != nil {
		return nil, err
	}
	out, err := readAll(r, len(stored), d.limit)
	if c, ok := r.(io.Closer); ok {
		err = errors.Join(err, c.Close())
	}
	return out, err
}

func unknownEncoding(encoding string) error {
	if _, err := strconv.ParseUint(encoding, 10, 31); err == nil {
		return fmt.Errorf("%w %q: codec %s has no name; name it in the gateway's configuration, or add a custom decoder for this number",
			ErrUnknownEncoding, encoding, encoding)
	}
	return fmt.Errorf("%w %.64q", ErrUnknownEncoding, encoding)
}
