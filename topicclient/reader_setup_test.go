package topicclient_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
	topicapi "sqsgate/internal/ydb"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

const day = 24 * time.Hour

func (e events) wantKept(consumer string, want time.Duration) {
	e.t.Helper()
	topic, err := topicapi.DescribeSettings(e.t.Context(), e.Conn.Topics(), eventsTopic)
	testcheck.Must(e.t, err)
	if got := topicapi.KeptUnread(topic, consumer); got != want || topicapi.ConsumerOf(topic, consumer) == nil {
		e.t.Errorf("the topic keeps the messages of %s for %v, want %v", consumer, got, want)
	}
}

func (e events) wantRefused(opts topicclient.ReaderOptions, cause string) {
	e.t.Helper()
	if _, err := e.tryOpen(opts); err == nil || !strings.Contains(err.Error(), cause) {
		e.t.Errorf("got %v, want an error with %q", err, cause)
	}
}

func TestKeepUnreadHoldsOrFails(t *testing.T) {
	t.Parallel()
	for _, profile := range topicd.Profiles() {
		t.Run(string(profile), func(t *testing.T) {
			runEvents(t, topicd.Options{Profile: profile}, 1, func(t *testing.T, e events) {
				testcheck.Must(t, e.db.Topic().Alter(t.Context(), eventsTopic, topicoptions.AlterWithAddConsumers(topictypes.Consumer{Name: "old"})))
				e.open(topicclient.ReaderOptions{Consumer: "old"})
				e.wantKept("old", day)
				if profile == topicd.ProfileStrict { // It has no availability periods, and allows one day.
					for range 2 {
						e.wantRefused(topicclient.ReaderOptions{}, "cannot keep unread messages for 168h")
					}
					e.open(topicclient.ReaderOptions{KeepUnread: day})
					return
				}

				e.open(topicclient.ReaderOptions{Consumer: "old", KeepUnread: 2*day - time.Millisecond})
				e.wantKept("old", 2*day)
				e.open(topicclient.ReaderOptions{})
				e.wantKept("analytics", 7*day)
				e.open(topicclient.ReaderOptions{KeepUnread: 9 * day})

				alters := e.Control.Calls("AlterTopic")
				e.open(topicclient.ReaderOptions{KeepUnread: time.Hour})
				e.open(topicclient.ReaderOptions{KeepUnread: 9 * day})
				e.wantKept("analytics", 9*day)
				if got := e.Control.Calls("AlterTopic") - alters; got != 0 {
					t.Errorf("readers that need no change have altered the topic %d times", got)
				}
			})
		})
	}
}

func TestKeepUnreadFailsUnderAStorageLimitOfAnOldServer(t *testing.T) {
	t.Parallel()
	runEvents(t, topicd.Options{Profile: topicd.Profile253}, 1, func(t *testing.T, e events) {
		testcheck.Must(t, e.db.Topic().Drop(t.Context(), eventsTopic))
		testcheck.Must(t, e.db.Topic().Create(t.Context(), eventsTopic, topicoptions.CreateWithRetentionStorageMB(100)))
		e.wantRefused(topicclient.ReaderOptions{}, "removes messages by size")
		e.open(topicclient.ReaderOptions{Consumer: "analytics"})
	})
}

func TestReadersAddTheirConsumersAtOnce(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		e.Control.SlowAlters(time.Second)
		e.Control.SkipChanges(eventsTopic, 1)
		var readers sync.WaitGroup
		for i := range 6 {
			readers.Go(func() {
				if _, err := e.tryOpen(topicclient.ReaderOptions{Consumer: fmt.Sprint("c", i%2), AddConsumer: true}); err != nil {
					t.Error(err)
				}
			})
		}
		readers.Wait()
		e.wantKept("c0", 7*day)
		e.wantKept("c1", 7*day)
	})
}

func TestAddConsumerBoundsItsAttempts(t *testing.T) {
	t.Parallel()
	for code, want := range map[Ydb.StatusIds_StatusCode]int{Ydb.StatusIds_OVERLOADED: 9, Ydb.StatusIds_UNAUTHORIZED: 1} {
		runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
			e.Control.Fail("AlterTopic", 100, code)
			e.wantRefused(topicclient.ReaderOptions{}, code.String())
			if got := e.Control.Calls("AlterTopic"); got != want {
				t.Errorf("%v: got %d calls, want %d", code, got, want)
			}
		})
	}
}

func TestOpenReaderRefusesWhatItCannotDo(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(t *testing.T, e events) {
		queue := &Ydb_Topic.Consumer{Name: "billing", Attributes: topicapi.GatewayMark()}
		_, err := topicapi.AlterTopic(t.Context(), e.Conn.Topics(), &Ydb_Topic.AlterTopicRequest{Path: eventsTopic, AddConsumers: []*Ydb_Topic.Consumer{queue}})
		testcheck.Must(t, err)
		e.wantRefused(topicclient.ReaderOptions{Consumer: "billing"}, "a queue's own consumer")
		e.wantRefused(topicclient.ReaderOptions{Consumer: "billing", AddConsumer: true}, "a queue's own consumer")
		e.wantKept("billing", day)

		e.wantRefused(topicclient.ReaderOptions{StartAt: time.Now().Add(time.Second)}, "must not be in the future")
		e.wantRefused(topicclient.ReaderOptions{Consumer: "other", StartAt: time.Now()}, "needs AddConsumer")
		e.wantRefused(topicclient.ReaderOptions{BufferBytes: -1}, "must not be negative")
	})
}

// Two generations of partitions lie before the start time. They must be committed, although they deliver nothing.
func TestNewConsumerStartsAtAGivenTime(t *testing.T) {
	t.Parallel()
	inReaderProfiles(t, 1, func(_ *testing.T, e events) {
		e.write(0, "old")
		e.split(0)
		e.write(1, "old")
		e.split(1)
		testcheck.Elapse(time.Minute)
		e.write(3, "in the same second")
		testcheck.Elapse(100 * time.Millisecond)
		start := time.Now()
		e.write(3, "a")
		e.split(3)
		e.write(5, "b")

		e.wantUnread(topicclient.ReaderOptions{StartAt: start}, "a", "b")
		e.write(5, "c")
		testcheck.Elapse(time.Minute)
		e.wantUnread(topicclient.ReaderOptions{StartAt: time.Now()}, "c") // The consumer exists.
		e.wantUnread(topicclient.ReaderOptions{})
	})
}
