package topicclient

import (
	"sync/atomic"

	"sqsgate/partition/meter"
)

// WriterStats describes a [Writer] since it was opened. Package topicclient/metrics exports it to Prometheus.
type WriterStats struct {
	// Topic is the topic's absolute path.
	Topic string

	// Written, NotWritten and Unknown count messages by their outcome: durable, certainly not stored, or perhaps stored.
	Written, NotWritten, Unknown int64
	// WrittenBytes is the compressed size of the bodies that the server has acknowledged.
	WrittenBytes int64
	// Throttled counts the messages that had to wait for another attempt, because their partition was overloaded.
	Throttled int64
	// Reconnects counts the write sessions that have broken, or have failed to open.
	Reconnects int64

	// BufferedBytes is the part of WriterOptions.BufferBytes that is in use now.
	BufferedBytes int64
	// Sessions is the number of write sessions that are open now, or wait to be opened.
	Sessions int64
}

// Stats returns the Writer's current statistics.
func (w *Writer) Stats() WriterStats {
	c := &w.counters
	return WriterStats{
		Topic:         w.topic,
		Written:       c.written.Load(),
		NotWritten:    c.notWritten.Load(),
		Unknown:       c.unknown.Load(),
		WrittenBytes:  c.bytes.Load(),
		Throttled:     c.throttled.Load(),
		Reconnects:    c.reconnects.Load(),
		BufferedBytes: w.buffer.bytes.Load(),
		Sessions:      c.sessions.Load(),
	}
}

type counters struct {
	written, notWritten, unknown, throttled atomic.Int64
	bytes, reconnects, sessions             poolCounter
}

// poolCounter is a meter.Counter for whole numbers.
type poolCounter struct{ atomic.Int64 }

func (c *poolCounter) Add(n float64) { c.Int64.Add(int64(n)) }

func (c *counters) meters() *meter.Set {
	set := meter.Discard()
	set.Bytes = &c.bytes
	set.Reconnects = &c.reconnects
	set.Producers = &c.sessions
	return set
}

func (c *counters) add(outcomes []outcome) {
	for _, o := range outcomes {
		switch o.fate {
		case written:
			c.written.Add(1)
		case maybeWritten:
			c.unknown.Add(1)
		case notWritten:
			c.notWritten.Add(1)
		}
	}
}
