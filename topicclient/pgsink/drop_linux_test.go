package pgsink_test

import (
	"strings"
	"testing"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"
	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topictypes"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/topicd"
)

func testDrop(t *testing.T, f *fixture) {
	opts, other := f.options(orders, "one"), f.options(orders, "two")
	wantRefusal := func(consumer, reason string) {
		t.Helper()
		err := f.sink(f.options(orders, consumer)).Drop(t.Context())
		if err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("dropping %s: got %v, want an error with %q", consumer, err, reason)
		}
	}
	wantRows := func(consumers, keys string) {
		t.Helper()
		f.want("SELECT DISTINCT consumer FROM sqsgate_positions ORDER BY 1", consumers)
		f.want("SELECT consumer FROM sqsgate_rejects ORDER BY 1", consumers)
		f.want("SELECT count(*)::text FROM sqsgate_deduplication", keys)
	}
	addQueueConsumer := topicoptions.AlterWithAddConsumers(topictypes.Consumer{Name: "sqsgate"})
	testcheck.Must(t, f.db.Topic().Alter(t.Context(), orders, addQueueConsumer))
	wantRefusal("sqsgate", "a queue's own consumer")
	wantRefusal("", "Reader.Consumer")
	testcheck.Must(t, f.sink(opts).Drop(t.Context())) // There are no tables yet.

	f.write(orders, 0, "a", "bad")
	f.drain(other)
	stop := f.start(opts)
	f.awaitCommits(opts)
	wantRefusal("one", "connected")
	undo := f.Control.Restrict(topicd.Grant{Permission: topicd.Connect, Path: "/local"})
	wantRefusal("two", "UNAUTHORIZED")
	undo()
	wantRows("one two", "4")
	stop()
	f.awaitStopped(opts)

	for range 2 {
		testcheck.Must(t, f.sink(opts).Drop(t.Context()))
	}
	wantRows("two", "2")
	f.exec("TRUNCATE events")
	f.drain(opts)
	f.wantStored("one", "a")
	if f.log.Has("stored position") {
		t.Errorf("got the log %s, want no word of old positions", &f.log)
	}

	testcheck.Must(t, f.db.Topic().Drop(t.Context(), orders))
	testcheck.Must(t, f.sink(other).Drop(t.Context()))
	wantRows("one", "2")
}
