package topicclient

import (
	"cmp"
	"errors"
	"log/slog"

	"github.com/ydb-platform/ydb-go-sdk/v3"

	"sqsgate/internal/liblog"
)

// WriterOptions configures a [Writer].
type WriterOptions struct {
	// Driver is the connection to the database. It is required, and must stay open until the Writer is closed. Open it
	// with [DriverOptions].
	Driver *ydb.Driver

	// Topic is the topic's path, either absolute or relative to the database. It is required. A queue's topic is the
	// queue's name below the gateway's --queue-root.
	Topic string

	// Compression is Uncompressed by default.
	Compression Compression

	// BufferBytes limits the asynchronous messages that have no result yet. A message counts with its compressed size,
	// its metadata and about 400 more bytes. An empty buffer accepts any message. The default is 32 MiB.
	BufferBytes int64

	// MaxSessions limits the write sessions of all Writers on the Driver together. Beyond it, partitions take turns,
	// which adds round trips. Give all those Writers the same value. By default, the limit begins at 64, which leaves room
	// for the application's own calls behind a proxy that allows 100 streams per connection. When it is reached, it doubles
	// if a burst of DescribePath calls shows that the connection allows enough streams. Behind such a proxy, that check delays
	// other calls by about 200 ms, and is repeated at growing intervals of up to an hour.
	MaxSessions int

	// Logger receives the reasons for reconnections, and warnings about throttling and failed asynchronous messages. By
	// default, only the warnings are logged, to [slog.Default].
	Logger *slog.Logger
}

func (o WriterOptions) withDefaults() WriterOptions {
	o.BufferBytes = cmp.Or(o.BufferBytes, 32<<20)
	o.Logger = liblog.OrDefault(o.Logger)
	return o
}

func (o WriterOptions) validate() error {
	switch {
	case o.Driver == nil:
		return errors.New("WriterOptions.Driver is required")
	case o.Topic == "":
		return errors.New("WriterOptions.Topic is required")
	case o.BufferBytes < 0:
		return errors.New("WriterOptions.BufferBytes must not be negative")
	case o.MaxSessions < 0:
		return errors.New("WriterOptions.MaxSessions must not be negative")
	}
	return nil
}
