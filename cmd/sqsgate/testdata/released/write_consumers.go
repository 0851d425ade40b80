//go:build ignore

package main

import (
	"archive/zip"
	"context"
	"errors"
	"os"
	"strconv"
	"syscall"
	"time"

	ydb "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"
)

// writeConsumers leaves a consumer in each state that a release could give it, for TestReleasedConsumers:
//
//	go run write*.go sqsgate-0.20 consumers-0.20.zip
//
// It does so on the gateway's topic "ours", and on another application's topic "theirs". Each has the messages 0 to 3.
func (w *writer) writeConsumers() {
	w.session(os.Args[1], syscall.SIGTERM, func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		db, err := ydb.Open(ctx, "grpc://"+w.addresses.Topic+"/local")
		must(err)

		must(db.Topic().Create(ctx, "theirs"))
		for _, topic := range []string{"ours", "theirs"} {
			w.create(topic, object{})
			w.fillConsumers(ctx, db, topic)
		}
		must(db.Close(ctx))
		time.Sleep(2 * time.Second) // Marks are set in the background.
	})
	clear(w.Queues)
}

// fillConsumers adds consumers that have committed the first message, and names each in a request.
func (w *writer) fillConsumers(ctx context.Context, db *ydb.Driver, topic string) {
	var start time.Time // It hides the first three messages.
	for n := range 4 {
		if n == 3 {
			start = time.Now().Add(2 * time.Second).Truncate(time.Second)
			time.Sleep(time.Until(start))
		}
		w.call("SendMessage", topic, object{"MessageBody": strconv.Itoa(n)}, nil)
	}

	// This is the mark as topicclient of release 0.22 wrote it.
	readerMark := map[string]string{"_version": strconv.FormatInt(start.Unix(), 10)}
	for _, c := range []topictypes.Consumer{
		{Name: "named"},
		{Name: "created"},
		{Name: "used"},
		{Name: "tagged"},
		{Name: "configured"},
		{Name: "dead"},
		{Name: "subscribed"},
		{Name: "declared"},
		{Name: "ordered.fifo"},
		{Name: "reader", Attributes: readerMark},
		{Name: "tagged-reader", Attributes: readerMark},
		{Name: "late-named", ReadFrom: start},
		{Name: "late-tagged", ReadFrom: start},
		{Name: "late-used", ReadFrom: start},
	} {
		must(db.Topic().Alter(ctx, topic, topicoptions.AlterWithAddConsumers(c)))
		must(db.Topic().CommitOffset(ctx, topic, 0, c.Name, 1))
		w.call("GetQueueUrl", "", object{"QueueName": topic + "@" + c.Name}, nil)
	}

	at := topic + "@"
	w.create(at+"added", object{}) // Release 0.20 has not marked its own consumers.
	w.create(at+"created", object{})
	w.call("SetQueueAttributes", at+"configured", object{"Attributes": object{"VisibilityTimeout": "45"}}, nil)
	redrivePolicy := `{"deadLetterTargetArn":"` + queueARN + at + `dead","maxReceiveCount":2}`
	w.create(topic+"-source", object{"RedrivePolicy": redrivePolicy})
	news := element("TopicArn", w.sns("CreateTopic", "Name", topic+"-news"))
	w.sns("Subscribe", "TopicArn", news, "Protocol", "sqs", "Endpoint", queueARN+at+"subscribed")
	for _, name := range []string{"tagged", "tagged-reader", "late-tagged"} {
		w.call("TagQueue", at+name, object{"Tags": object{"team": "shop"}}, nil)
	}

	// The first message of each of these queues stays in flight for ten minutes.
	for _, name := range []string{"used", "late-used"} {
		w.call("ReceiveMessage", at+name, object{"WaitTimeSeconds": 10, "VisibilityTimeout": 600}, nil)
	}
}

// writeLaterConsumers upgrades consumers-0.22.zip, and adds the states of a release in which no lookup makes a queue. That
// archive must be less than a day old, or its topics lose their messages.
func (w *writer) writeLaterConsumers() {
	earlier, err := zip.OpenReader("consumers-0.22.zip")
	must(err)
	must(errors.Join(os.CopyFS(w.dir, earlier), earlier.Close()))

	// The session must end before the second scan, which would mark the consumers of the later readers.
	w.session(os.Args[1], syscall.SIGTERM, func() {
		ctx, cancel := context.WithTimeout(context.Background(), 25*time.Second)
		defer cancel()
		db, err := ydb.Open(ctx, "grpc://"+w.addresses.Topic+"/local")
		must(err)

		time.Sleep(5 * time.Second) // The first scan settles the earlier entries.
		for _, topic := range []string{"ours", "theirs"} {
			w.fillLaterConsumers(ctx, db, topic)
		}
		must(db.Close(ctx))
	})
	clear(w.Queues)
}

// fillLaterConsumers creates queues, and then deletes them or changes their consumers in YDB.
func (w *writer) fillLaterConsumers(ctx context.Context, db *ydb.Driver, topic string) {
	add := func(c topictypes.Consumer) {
		must(db.Topic().Alter(ctx, topic, topicoptions.AlterWithAddConsumers(c)))
		must(db.Topic().CommitOffset(ctx, topic, 0, c.Name, 1))
	}
	at := topic + "@"

	for _, name := range []string{"found", "found-used", "found-undone", "found-replaced"} {
		add(topictypes.Consumer{Name: name})
		w.create(at+name, object{})
	}
	w.call("ReceiveMessage", at+"found-used", object{"WaitTimeSeconds": 10, "VisibilityTimeout": 600}, nil)
	w.call("DeleteQueue", at+"found-undone", object{}, nil)

	for _, name := range []string{"lost", "replaced", "taken"} {
		w.create(at+name, object{})
	}
	drop := topicoptions.AlterWithDropConsumers("lost", "replaced", "taken", "found-replaced")
	must(db.Topic().Alter(ctx, topic, drop))
	for _, name := range []string{"replaced", "taken", "found-replaced"} {
		add(topictypes.Consumer{Name: name, Attributes: map[string]string{"_version": "1397838674"}}) // a reader's mark
	}
	w.create(at+"taken", object{}) // The queue marks the reader's consumer as its own.
}
