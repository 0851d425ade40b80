package topicclient

import (
	"bytes"
	"io"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/codec"
)

// ReaderDecoders returns the option for the SDK's StartReader that [Consumer.Decode] needs. It adds decoders for gzip,
// zstd, lzop and envelopes. Add those of custom codecs with topicoptions.WithAddDecoder.
func ReaderDecoders() topicoptions.ReaderOption { return addDecoders(topicoptions.WithAddDecoder) }

// ListenerDecoders is [ReaderDecoders] for the SDK's StartListener.
func ListenerDecoders() topicoptions.ListenerOption {
	return addDecoders(topicoptions.WithListenerAddDecoder)
}

// addDecoders is generic because the SDK does not export the types that its options configure.
func addDecoders[Option ~func(*Config), Config any](add func(topictypes.Codec, topicoptions.CreateDecoderFunc) Option) Option {
	decoder, _ := codec.NewDecoder(codec.DecoderOptions{}) // The default options are valid.
	return func(config *Config) {
		for _, number := range []int32{codec.Gzip, codec.Lzop, codec.Zstd} {
			add(topictypes.Codec(number), decompressor(decoder, number))(config)
		}
		add(topictypes.Codec(codec.Envelope), revealEnvelope)(config)
	}
}

func decompressor(decoder *codec.Decoder, number int32) topicoptions.CreateDecoderFunc {
	return func(r io.Reader) (io.Reader, error) {
		stored, err := io.ReadAll(r)
		if err != nil {
			return nil, err
		}
		body, err := decoder.Decompress(stored, codec.Encodings{}.Name(number))
		return bytes.NewReader(body), err
	}
}

// envelopeError carries an envelope from the SDK's decoder to Consumer.Decode. The SDK hides a message's codec, and a
// marker in the data could also occur in an ordinary body. The error also keeps a program that reads the message itself
// from mistaking the envelope for the body.
type envelopeError struct{ data []byte }

func (*envelopeError) Error() string {
	return "the message is an envelope with a body and attributes; read it with topicclient.Consumer.Decode"
}

func revealEnvelope(r io.Reader) (io.Reader, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	return nil, &envelopeError{data}
}
