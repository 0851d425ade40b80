//go:build ignore

package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicwriter"
)

// fillDefaultGroups creates a FIFO queue with YdbDefaultGroup=single, and a receive-only queue on the topic of a
// standard queue. In each, a message in flight blocks another message without a key.
func (w *writer) fillDefaultGroups(prefix string) {
	single := prefix + "-single.fifo"
	w.create(single, object{"YdbDefaultGroup": "single"})
	w.writeWithoutKeys(single, "first", "second")
	w.blockSingleGroup(single)

	source := prefix + "-log"
	receiveOnly := source + "@reader.fifo"
	w.create(source, object{})
	w.create(receiveOnly, object{})
	w.sendVisible(source, 2)
	w.blockSingleGroup(receiveOnly)
}

// writeWithoutKeys writes one message of each producer through the Topic API.
func (w *writer) writeWithoutKeys(topic string, producers ...string) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	db, err := ydb.Open(ctx, "grpc://"+w.addresses.Topic+"/local")
	must(err)

	for _, producer := range producers {
		session, err := db.Topic().StartWriter(topic,
			topicoptions.WithWriterProducerID(producer),
			topicoptions.WithWriterCodec(topictypes.CodecRaw),
			topicoptions.WithWriterWaitServerAck(true),
		)
		must(err)
		must(session.Write(ctx, topicwriter.Message{Data: strings.NewReader("message of " + producer)}))
		must(session.Close(ctx))
	}

	must(db.Close(ctx))
}

// blockSingleGroup records the two messages of a queue, and leaves the first one in flight.
func (w *writer) blockSingleGroup(name string) {
	var out struct {
		Messages []struct {
			MessageID, Body, ReceiptHandle string
			MessageAttributes              any
		}
	}
	await("the messages of "+name, func() bool { return w.visible(name) == 2 })
	w.call("ReceiveMessage", name, object{"MaxNumberOfMessages": 10, "WaitTimeSeconds": 10, "MessageAttributeNames": []string{"All"}}, &out)
	if len(out.Messages) != 2 {
		panic(fmt.Sprintf("received %+v from %s, want two messages", out.Messages, name))
	}

	q := w.Queues[name]
	for _, m := range out.Messages {
		send := object{"MessageBody": m.Body, "MessageGroupId": "__single", "MessageAttributes": m.MessageAttributes}
		q.Messages = append(q.Messages, &message{State: "blocked", Send: send, MessageID: m.MessageID, Receives: 1})
		w.call("ChangeMessageVisibility", name, object{"ReceiptHandle": m.ReceiptHandle, "VisibilityTimeout": 0}, nil)
	}

	first := q.Messages[0]
	first.State = "in flight"
	w.receive(name, first, 600)
}
