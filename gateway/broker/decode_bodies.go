package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/api"
)

// maxCompressedBytes limits the stored bytes that are decompressed, because empty blocks cost time without ever reaching
// the limit on the output. No compressor enlarges its input by half.
const maxCompressedBytes = api.MaxMessageBytes * 3 / 2

// bodyDecoder decompresses the messages of queues that have the attribute YdbDecodeBodies.
type bodyDecoder struct {
	encodings codec.Encodings
	decoder   *codec.Decoder
	// slots bounds the concurrent decompressions, and so the decompressors' own memory.
	slots     chan struct{}
	undecoded *prometheus.CounterVec
}

func newBodyDecoder(encodings codec.Encodings, r prometheus.Registerer) *bodyDecoder {
	decoder, err := codec.NewDecoder(codec.DecoderOptions{MaxBytes: api.MaxMessageBytes})
	if err != nil {
		panic(fmt.Sprintf("the constant limit of a decoded body is invalid: %v", err))
	}

	return &bodyDecoder{
		encodings: encodings,
		decoder:   decoder,
		slots:     make(chan struct{}, runtime.GOMAXPROCS(0)),
		undecoded: promauto.With(r).NewCounterVec(prometheus.CounterOpts{
			Name: "sqsgate_gateway_undecoded_bodies_total",
			Help: "Messages that were delivered as stored although their queue has YdbDecodeBodies, by reason: corrupt, too_large, unknown_codec. See docs/topic-api.md#bodies.",
		}, []string{"reason"}),
	}
}

// WithDefaults returns a queue's stored attributes with this gateway's default of YdbDecodeBodies, which package api does
// not know. The caller must not modify the result.
func (b *Broker) WithDefaults(stored map[string]string) map[string]string {
	if !b.opts.DecodeBodies || stored[api.AttrDecodeBodies] != "" {
		return stored
	}

	attributes := make(map[string]string, len(stored)+1)
	maps.Copy(attributes, stored)
	attributes[api.AttrDecodeBodies] = "true"
	return attributes
}

// DecodeBodies decompresses the records of a receive in place, if the queue has YdbDecodeBodies. It runs on the client's
// gateway, so a body costs its partition no time, and is forwarded between gateways in compressed form.
//
// A message's form must not depend on its batch or on the load. If the decompressed messages exceed the size of a
// response or the available memory, DecodeBodies therefore undoes the receive of the last ones, and returns the others.
// If not even the first message can be delivered, it returns an error. The caller passes all of received to Consumer.Free.
func (b *Broker) DecodeBodies(ctx context.Context, q *Queue, received []consumer.Received) ([]consumer.Received, error) {
	if !q.decodesBodies || !slices.ContainsFunc(received, func(m consumer.Received) bool { return m.Record.Compressed() }) {
		return received, nil
	}

	failures, err := b.decompressAll(ctx, received)
	count := fitting(received[:len(failures)], b.Consumer.MaxResponseBytes())
	b.Return(ctx, q, received[count:], false)
	for i := range received[count:] {
		received[count+i].Record = codec.Record{}
	}
	if count == 0 {
		return nil, err
	}

	for _, failure := range failures[:count] {
		if failure != nil {
			b.bodies.undecoded.WithLabelValues(undecodedReason(failure)).Inc()
		}
	}
	return received[:count], nil
}

// decompressAll decompresses one record after another, until it runs out of memory or time; err then says which. The
// result has an entry for each record that it has finished: nil, or the reason why the record stays as stored.
func (b *Broker) decompressAll(ctx context.Context, received []consumer.Received) (failures []error, err error) {
	failures = make([]error, len(received))
	for i := range received {
		record := &received[i].Record
		if !record.Compressed() {
			continue
		}

		select {
		case b.bodies.slots <- struct{}{}:
		case <-ctx.Done():
			return failures[:i], fmt.Errorf("%w: waiting to decompress a message: %w", consumer.ErrUnavailable, ctx.Err())
		}

		plain, failure := b.bodies.decompressInSlot(*record, b.Consumer.MaxResponseBytes())
		switch {
		case failure != nil:
			failures[i] = failure
		case b.Consumer.HoldDecoded(received, plain.Data):
			*record = plain
		default:
			return failures[:i], consumer.ErrBusy
		}
	}
	return failures, nil
}

// decompressInSlot returns the record as if it had been written without compression. It frees the caller's slot.
func (d *bodyDecoder) decompressInSlot(r codec.Record, maxResponseBytes int64) (codec.Record, error) {
	defer func() { <-d.slots }()
	if len(r.Data) > maxCompressedBytes {
		return codec.Record{}, codec.ErrTooLarge
	}

	data, err := d.decoder.Decompress(r.Data, d.encodings.Name(r.Codec))
	if err != nil {
		return codec.Record{}, err
	}

	r.Codec = codec.Raw
	r.Data = data
	if codec.ResponseBytes(r, maxResponseBytes) > maxResponseBytes { // YDB does not limit the headers of Kafka producers.
		return codec.Record{}, codec.ErrTooLarge
	}
	return r, nil
}

// fitting returns how many of the first messages fit into a response. That is at least one, if there is any.
func fitting(received []consumer.Received, maxResponseBytes int64) int {
	share := maxResponseBytes / int64(max(len(received), 1))
	exceedsShare := func(m consumer.Received) bool { return codec.ResponseBytes(m.Record, share) > share }
	if !slices.ContainsFunc(received, exceedsShare) { // This is the usual case, which scans no body.
		return len(received)
	}

	room := maxResponseBytes
	for i := range received {
		room -= codec.ResponseBytes(received[i].Record, 0)
		if room < 0 {
			return max(i, 1)
		}
	}
	return len(received)
}

func undecodedReason(err error) string {
	switch {
	case errors.Is(err, codec.ErrTooLarge):
		return "too_large"
	case errors.Is(err, codec.ErrUnknownEncoding):
		return "unknown_codec"
	default:
		return "corrupt"
	}
}
