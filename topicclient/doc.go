// Package topicclient writes and reads the topic of an sqsgate queue through YDB's Topic API, so that SQS clients and
// Topic API clients see the same bodies, message groups and attributes. It uses the application's ydb-go-sdk driver,
// and needs no gateway.
//
//	w, err := topicclient.OpenWriter(ctx, topicclient.WriterOptions{Driver: db, Topic: "orders.fifo", Compression: topicclient.Zstd})
//	if err != nil {
//		return err
//	}
//	defer w.Close(context.WithoutCancel(ctx))
//	return w.Write(ctx, topicclient.Message{
//		Body:       []byte(`{"status":"paid"}`),
//		GroupID:    "customer-17",
//		Attributes: map[string]string{"tenant": "acme"},
//	})
//
// # Writing
//
// Keep one [Writer] for each topic. [Writer.Write] blocks until its messages are durable. For throughput, pass many
// messages to one call, or call Write from many goroutines, whose messages share requests. A single ordered loop uses
// [Writer.WriteAsync] instead, which reports each result to a function, and [Writer.Flush].
//
// A Writer puts each group into the partition that a gateway chooses for it, and keeps the group's order through splits
// and reconnections, also if the queue is recreated. It has at most two write sessions for each partition, which is enough
// to make a saturated partition split. Every session names its partition, so it cannot crash a node of YDB before 26.3.
// All Writers on a driver share the sessions that its connection has room for; see WriterOptions.MaxSessions.
//
// A Writer keeps about half a second of a partition's write quota in flight, or one message if that is larger. The other
// messages wait in their calls of Write or in the buffer, so SQS senders do not wait behind a long backlog.
//
// Attributes are stored in metadata. If they exceed YDB's limit of 4,096 bytes, they are stored together with the body
// in an envelope, which is never compressed. If the topic restricts its codecs, it must then allow codec 10077.
//
// # Failures
//
// After a broken session or a split, a Writer reads the partition to find out which messages were stored, and resends
// only the others. Its YDB user therefore needs permission to describe and read the topic, as well as to write it.
//
// Write retries until its context ends, so give it a deadline that outlasts the outages that you want to survive. Under
// overload, it sends only the messages that can be stored in time, and the other calls fail with [ErrThrottled]. After a
// failure, messages may be stored or not, unless the error matches [ErrNotWritten]. To repeat them without a duplicate in
// a FIFO queue, give each message a DeduplicationID.
//
// # Reading
//
// [OpenReader] returns a [Reader], which delivers the uncompressed body, the group and the attributes, for messages of both
// APIs. [Reader.Batches] and [Reader.Messages] feed one loop, and [Reader.Consume] runs a handler on several partitions at
// once. All three keep each group in order, and commit a message only when the application has finished it. A handler
// can get past a message with [ErrBadMessage], and [Positions] lets an application store each message exactly once.
// A repeated write is a second message, which package pgsink drops.
//
// To use the SDK's reader or listener yourself, start it with [ReaderDecoders] or [ListenerDecoders], and pass each message
// to [Consumer.Decode].
//
// A redrive or a replay appends a copy of a message to the topic. A Reader never delivers a copy that names another
// consumer. With the SDK's reader, test Received.CopyForOther.
//
// # Goroutines
//
// An open Writer has one goroutine, two more for each session, and one for each partition with asynchronous messages. An
// unused session ends after five minutes. [Writer.Close] waits for them all. A large call of Write compresses on all
// CPUs. An open Reader has two for its read session, and one for each partition that waits to start or is being paused.
// With [Positions], it has one for every partition. The package changes no process-wide state of other
// packages, and leaves the driver open.
package topicclient
