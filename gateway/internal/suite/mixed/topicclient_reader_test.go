package mixed_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	sdk "github.com/ydb-platform/ydb-go-sdk/v3"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topiclistener"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicreader"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicclient"
)

// readStored returns the first n messages of a topic for the consumer "analytics", and commits none.
func readStored(t *testing.T, db *sdk.Driver, topic string, n int) (stored []*topicreader.Message) {
	t.Helper()
	reader, err := db.Topic().StartReader("analytics", topicoptions.ReadTopic(topic), topicclient.ReaderDecoders())
	testcheck.Must(t, err)
	defer closeSDK(t, reader)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range n {
		m, err := reader.ReadMessage(ctx)
		testcheck.Must(t, err)
		stored = append(stored, m)
	}
	return stored
}

type collectingListener struct {
	topiclistener.BaseHandler
	stored chan *topicreader.Message
}

func (c *collectingListener) OnReadMessages(_ context.Context, event *topiclistener.ReadMessages) error {
	for _, m := range event.Batch.Messages {
		c.stored <- m
	}
	return nil
}

// listenForStored is readStored with the SDK's listener.
func listenForStored(t *testing.T, db *sdk.Driver, topic string, n int) (stored []*topicreader.Message) {
	t.Helper()
	handler := &collectingListener{stored: make(chan *topicreader.Message, n)}
	listener, err := db.Topic().StartListener("analytics", handler, topicoptions.ReadTopic(topic), topicclient.ListenerDecoders())
	testcheck.Must(t, err)
	defer closeSDK(t, listener)

	for range n {
		stored = append(stored, <-handler.stored)
	}
	return stored
}

func TestLibraryDecodesTheMessagesOfEveryWriter(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		addConsumerWithSDK(t, l.db, libraryQueue, topictypes.Consumer{Name: "analytics"})
		var want []topicclient.Message
		for _, note := range []string{"short", strings.Repeat("needs an envelope ", 300)} {
			own := topicclient.Message{
				Body: []byte("\x00binary"), GroupID: "a",
				Attributes:     map[string]string{"note": note, "total": "12", "hash": "\x00", "word": "text"},
				AttributeTypes: map[string]string{"total": "Number.int", "word": "Binary"},
			}
			testcheck.Must(t, l.writer.Write(t.Context(), own))

			l.Call("SendMessage", object{
				"QueueUrl": l.url, "MessageBody": "sent", "MessageGroupId": "b", "MessageDeduplicationId": note[:5],
				"MessageAttributes": object{"note": object{"DataType": "String", "StringValue": note}},
			})
			sent := topicclient.Message{Body: []byte("sent"), GroupID: "b", DeduplicationID: note[:5], Attributes: map[string]string{"note": note}}
			want = append(want, own, sent)
		}

		lookalike := "\x00body" // This is also a valid envelope.
		l.WriteRecords(libraryTopic, 0, "other", teststack.TextRecord(lookalike, "tenant", "acme"), teststack.GzipRecord(t, []byte("zipped")))
		want = append(want,
			topicclient.Message{Body: []byte(lookalike), Attributes: map[string]string{"tenant": "acme"}},
			topicclient.Message{Body: []byte("zipped")},
		)

		for name, read := range map[string]func(*testing.T, *sdk.Driver, string, int) []*topicreader.Message{"reader": readStored, "listener": listenForStored} {
			var got []topicclient.Message
			for _, stored := range read(t, l.db, libraryQueue, len(want)) {
				m, err := topicclient.Consumer{Driver: l.db, Name: "analytics"}.Decode(stored)
				testcheck.Must(t, err)
				got = append(got, m.Message)
			}
			if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("the messages of the %s (-want +got):\n%s", name, diff)
			}
		}
	})
}

func TestLibraryNamesWhyItCannotDecode(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		addConsumerWithSDK(t, l.db, libraryQueue, topictypes.Consumer{Name: "analytics"})
		codecs := []int32{codec.Gzip, codec.Lzop, codec.Zstd, codec.Envelope, 10001}
		for _, number := range codecs {
			l.WriteRecords(libraryTopic, 0, "", codec.Record{Codec: number, Data: []byte("not in that format")})
		}

		for i, stored := range readStored(t, l.db, libraryQueue, len(codecs)) {
			if _, err := (topicclient.Consumer{}).Decode(stored); err == nil || !strings.Contains(err.Error(), "Driver is required") {
				t.Errorf("without a driver: got %v", err)
			}
			want := codec.ErrCorrupted
			if codecs[i] == 10001 {
				want = topicreader.ErrUnexpectedCodec
			}
			if _, err := (topicclient.Consumer{Driver: l.db}).Decode(stored); !errors.Is(err, want) {
				t.Errorf("codec %d: got %v, want %v", codecs[i], err, want)
			}
		}
	})
}

func TestLibraryRecognizesACopyForAnotherConsumer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Tasks: true}, "a")
		s := f.All[0]
		db := openSDK(t, f.Server)
		defer closeSDK(t, db)
		jobs, dead := s.CreateWithDeadLetters("", 1)
		queueConsumer := s.DescribeYDBTopic("/local/jobs").GetConsumers()[0].GetName()
		addConsumerWithSDK(t, db, jobs, topictypes.Consumer{Name: "analytics"})

		testcheck.Elapse(time.Minute)
		s.Send(s.QueueURL(jobs), "fails")
		testcheck.Elapse(time.Minute)
		s.FailAll(jobs)
		s.StartMove(dead, "", 0)
		s.WantMove(dead, "COMPLETED 1/1", teststack.SleepSecond)

		for _, c := range []struct {
			topic, consumer string
			forOther        bool
		}{
			{"jobs", "analytics", true},
			{"/local/jobs", "analytics", true},
			{"jobs", queueConsumer, false},
		} {
			for i, stored := range readStored(t, db, c.topic, 2) {
				m, err := topicclient.Consumer{Driver: db, Name: c.consumer}.Decode(stored)
				testcheck.Must(t, err)
				if isCopy := i == 1; m.CopyForOther != (isCopy && c.forOther) {
					t.Errorf("%+v: message %d has CopyForOther %t", c, i, m.CopyForOther)
				}
			}
		}
	})
}

func TestLibraryDoesNotReadWithAQueuesConsumer(t *testing.T) {
	t.Parallel()
	runLibrary(t, teststack.Options{}, topicclient.Zstd, object{}, func(t *testing.T, l library) {
		for _, name := range []string{teststack.DefaultConsumer, "sqsgate"} {
			r, err := topicclient.OpenReader(t.Context(), topicclient.ReaderOptions{Driver: l.db, Topic: libraryQueue, Consumer: name, AddConsumer: true})
			if err == nil {
				closeSDK(t, r)
			}
			if err == nil || !strings.Contains(err.Error(), "a queue's own consumer") {
				t.Errorf("%s: got %v", name, err)
			}
		}
	})
}
