package topicclient

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/codec"
	"sqsgate/internal/liblog"
	topicapi "sqsgate/internal/ydb"
)

// ReaderOptions configures a [Reader].
type ReaderOptions struct {
	// Driver is the connection to the database. It is required, and must stay open until the Reader is closed.
	Driver *ydb.Driver

	// Topic is the topic's path, either absolute or relative to the database. It is required.
	Topic string

	// Consumer is the name of the topic consumer. It is required, and must not be a queue's own consumer, whose messages
	// the Reader would delete. A consumer that a gateway has marked as a queue's is rejected, and so are the default names
	// ydb-sqs-consumer and sqsgate. Readers with the same consumer share the topic's partitions.
	Consumer string

	// AddConsumer adds the consumer if the topic lacks it, which needs the permission to alter the topic. Several Readers
	// may do that at once.
	AddConsumer bool

	// StartAt is the write time from which a consumer that AddConsumer adds reads the topic. It must not be in the future.
	// By default, the consumer begins with the oldest message. An existing consumer continues where it was, so read a
	// period again with a new name. A consumer that is added again begins no later than its stored positions.
	StartAt time.Time

	// KeepUnread is how long the topic must keep the messages that the consumer has not committed. With AddConsumer, the
	// default is seven days; otherwise, nothing is required by default. If the topic keeps them for less, OpenReader raises
	// the consumer's availability period or, before YDB 25.4, the topic's retention period. It fails if that is not
	// possible, and never shortens a period.
	KeepUnread time.Duration

	// BufferBytes is the memory for the messages that are read ahead. A message counts with its compressed size, its
	// metadata and about 130 more bytes. The default is 32 MiB.
	//
	// Each partition's share is 8 MiB, or a quarter of a smaller buffer. The default therefore isolates three slow
	// partitions, and each further 8 MiB one more. Beyond that, they delay the others, and the Reader logs a warning. A
	// partition that makes no progress at all gives up its share, except for its current batch, and is read again later.
	// A cluster's responses can exceed a share, by up to 20 MiB each. That excess and the uncompressed batches do not count.
	BufferBytes int64

	// Logger receives warnings about broken sessions, failing handlers and a full buffer. By default, they go to
	// [slog.Default].
	Logger *slog.Logger

	// Positions makes the Reader resume at the positions that the application stores. By default, it resumes at the commits.
	Positions Positions

	// Decoders has the decoders of custom codecs, by their numbers from 10000. They may be called concurrently.
	Decoders map[int32]codec.NewReader
}

func (o ReaderOptions) withDefaults() ReaderOptions {
	if o.AddConsumer {
		o.KeepUnread = cmp.Or(o.KeepUnread, 7*24*time.Hour)
	}
	o.BufferBytes = cmp.Or(o.BufferBytes, 32<<20)
	o.Logger = liblog.OrDefault(o.Logger)
	return o
}

func (o ReaderOptions) validate() error {
	switch {
	case o.Driver == nil:
		return errors.New("ReaderOptions.Driver is required")
	case o.Topic == "":
		return errors.New("ReaderOptions.Topic is required")
	case o.Consumer == "":
		return errors.New("ReaderOptions.Consumer is required")
	case topicapi.IsQueueConsumerName(o.Consumer):
		return queueConsumerError(o.Consumer)
	case o.KeepUnread < 0:
		return errors.New("ReaderOptions.KeepUnread must not be negative")
	case o.BufferBytes < 0:
		return errors.New("ReaderOptions.BufferBytes must not be negative")
	case (o.Positions.Load == nil) != (o.Positions.Store == nil):
		return errors.New("ReaderOptions.Positions needs both Load and Store")
	case !o.StartAt.IsZero() && !o.AddConsumer:
		return errors.New("ReaderOptions.StartAt needs AddConsumer, because it applies only to a new consumer")
	case o.StartAt.After(time.Now()):
		return errors.New("ReaderOptions.StartAt must not be in the future")
	}
	return nil
}

func (o ReaderOptions) newDecoder() (*codec.Decoder, error) {
	custom := map[string]codec.NewReader{}
	for number, decoder := range o.Decoders {
		if number < int32(topictypes.CodecCustomerFirst) || number == codec.Envelope {
			return nil, fmt.Errorf("ReaderOptions.Decoders has the codec %d, which is not a custom one", number)
		}
		custom[strconv.Itoa(int(number))] = decoder
	}
	return codec.NewDecoder(codec.DecoderOptions{Custom: custom})
}

// DecodeBody tries again to decode a message that has a Codec. The error matches [ErrUndecodable].
func (o ReaderOptions) DecodeBody(m *Received) error {
	decoder, err := o.newDecoder()
	if err != nil || m.Codec == 0 {
		return err
	}
	body, err := decoder.Decompress(m.Body, codec.Encodings{}.Name(m.Codec))
	if err != nil {
		return undecodable(m, o.Topic, err)
	}
	m.Body, m.Codec = body, 0
	return nil
}

func queueConsumerError(name string) error {
	return fmt.Errorf("ReaderOptions.Consumer %q is a queue's own consumer, so reading would delete the queue's messages; choose another name, and set AddConsumer", name)
}
