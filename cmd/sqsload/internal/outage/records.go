package outage

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/cmd/sqsload/internal/topic"
	"sqsgate/cmd/sqsload/sqs"
)

// Records is a kind of backlog that a Topic API writer makes.
type Records string

const (
	// TinyRecords have no metadata, so a blob holds the most of them.
	TinyRecords Records = "tiny"
	// GzipPublications are compressed JSON. An SNS topic delivers them to the queue that the worker receives from.
	GzipPublications Records = "sns-gzip"
	// MixedRecords are mostly small, so the last ones of a partition say little about its size.
	MixedRecords Records = "mixed"
)

// One of largeEvery MixedRecords has largeBytes, at random.
const (
	largeEvery = 25
	largeBytes = 500_000
)

// subscribeTo returns a new queue, to which an SNS topic delivers the records of another queue's topic.
func subscribeTo(conn *sqs.Conn, source string) (sqs.Queue, error) {
	queue, err := conn.CreateQueue(source+"-subscriber", nil)
	if err != nil {
		return queue, err
	}

	fanOut, err := conn.CreateTopic(source+"-fan-out", map[string]string{"YdbTopic": source})
	if err != nil {
		return queue, err
	}
	return queue, conn.Subscribe(fanOut, queue)
}

// WriteRecords writes the backlogs of a Shape with Records. No gateway may be running, or it would deliver the publications.
func (b *Backlogs) WriteRecords(ctx context.Context, topics *topic.Connection) error {
	codec := Ydb_Topic.Codec_CODEC_RAW
	data := events(b.shape.BodyBytes)
	if b.shape.Records == GzipPublications {
		codec = Ydb_Topic.Codec_CODEC_GZIP
		data = compress(data)
	}

	b.storedBytes = len(data)
	var large []byte
	if b.shape.Records == MixedRecords {
		large = events(largeBytes)
		b.storedBytes += (largeBytes - len(data)) / largeEvery
	}

	count := b.shape.TotalBytes / int64(b.shape.Queues*b.shape.Partitions*b.storedBytes)
	random := rand.New(rand.NewPCG(1, 1))
	for i := range b.shape.Queues {
		for partition := range int64(b.shape.Partitions) {
			for _, s := range mix(random, count, data, large) {
				if err := topics.Fill(ctx, queueName(i), partition, codec, s.data, s.count); err != nil {
					return err
				}
				b.sent += s.count
			}
		}
	}
	return nil
}

// series is a number of equal records in a row.
type series struct {
	data  []byte
	count int64
}

// mix returns count records. Unless large is nil, one in largeEvery has that data, at random positions.
func mix(random *rand.Rand, count int64, usual, large []byte) (all []series) {
	if large == nil {
		return []series{{usual, count}}
	}

	positions := random.Perm(int(count))[:count/largeEvery]
	slices.Sort(positions)

	var next int64
	for _, position := range positions {
		all = append(all, series{usual, int64(position) - next}, series{large, 1})
		next = int64(position) + 1
	}
	return append(all, series{usual, count - next})
}

// events returns the first bytes of a log of JSON lines. At 8 kB, it compresses about 15 times.
func events(size int) (text []byte) {
	const line = `{"type":"order_updated","order":%d,"item":%d,"state":"awaiting_payment","currency":"EUR",` +
		`"warehouse":"central","channel":"mobile","carrier":"standard_post"}` + "\n"
	for i := 1; len(text) < size; i++ {
		text = fmt.Appendf(text, line, i*i*7919%1_000_000, i*i*613%1000)
	}
	return text[:size]
}

func compress(text []byte) []byte {
	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	_, _ = writer.Write(text) // A buffer accepts every write.
	_ = writer.Close()        // likewise
	return compressed.Bytes()
}
