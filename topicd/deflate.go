package topicd

import (
	"errors"
	"io"
	"sync"

	"github.com/klauspost/compress/zlib"
	"google.golang.org/grpc/encoding"
)

// deflate is gRPC's "deflate" compressor, which uses zlib streams. gRPC for C++, Python and Node.js has it in
// addition to gzip, but gRPC for Go does not.
type deflate struct{ writers, readers sync.Pool }

func init() { //nolint:gochecknoinits // gRPC compressors must be registered during initialization
	encoding.RegisterCompressor(new(deflate))
}

func (*deflate) Name() string { return "deflate" }

func (d *deflate) Compress(w io.Writer) (io.WriteCloser, error) {
	z, ok := d.writers.Get().(*zlib.Writer)
	if !ok {
		return &deflating{zlib.NewWriter(w), d}, nil
	}
	z.Reset(w)
	return &deflating{z, d}, nil
}

// deflating returns its writer to the pool when the message is complete.
type deflating struct {
	*zlib.Writer
	of *deflate
}

func (z *deflating) Close() error {
	defer z.of.writers.Put(z.Writer)
	return z.Writer.Close()
}

func (d *deflate) Decompress(r io.Reader) (io.Reader, error) {
	z, ok := d.readers.Get().(io.ReadCloser)
	if !ok {
		z, err := zlib.NewReader(r)
		return &inflating{z, d}, err
	}
	if err := z.(zlib.Resetter).Reset(r, nil); err != nil { //nolint:errcheck // the pool holds only zlib readers
		d.readers.Put(z)
		return nil, err
	}
	return &inflating{z, d}, nil
}

// inflating returns its reader to the pool at the end of the message.
type inflating struct {
	io.Reader
	of *deflate
}

func (z *inflating) Read(p []byte) (int, error) {
	if z.Reader == nil {
		return 0, io.EOF
	}
	n, err := z.Reader.Read(p)
	if errors.Is(err, io.EOF) {
		z.of.readers.Put(z.Reader)
		z.Reader = nil
	}
	return n, err
}
