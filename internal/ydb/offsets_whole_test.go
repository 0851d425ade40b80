package ydb_test

import (
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/ydb"
)

const feed = "/local/table/feed"

// createFeed creates a changefeed with three changes in each partition.
func (f *fixture) createFeed(partitions int64) {
	f.t.Helper()
	testcheck.Must(f.t, f.control.CreateChangefeed(feed, partitions))
	for partition := range partitions {
		testcheck.Must(f.t, f.control.AppendChangefeed(feed, partition, []byte("a"), []byte("b"), []byte("c")))
	}
}

// openIdle opens a reader without credit, and waits until it has described its partition.
func (f *fixture) openIdle(partition int64) *ydb.Reader {
	f.t.Helper()
	reader, err := ydb.OpenReader(f.t.Context(), f.conn.Topics(), ydb.ReadRequest{Path: feed, Partition: partition})
	testcheck.Must(f.t, err)
	f.t.Cleanup(reader.Close)

	testcheck.Elapse(100 * time.Millisecond)
	return reader
}

func TestReadersOfAChangefeedReuseADescription(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.createFeed(8)
		for partition := range int64(8) {
			f.openIdle(partition).Close()
		}
		if n := f.control.Calls("DescribeTopic"); n != 1 {
			t.Errorf("%d descriptions, want 1", n)
		}

		testcheck.Sleep(5 * time.Second)
		f.openIdle(0)
		if n := f.control.Calls("DescribeTopic"); n != 2 {
			t.Errorf("%d descriptions after the first has expired, want 2", n)
		}
	})
}

// The end of a split partition and the check of a gap use Retained.
func TestRetainedOfAChangefeedIsFresh(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.createFeed(1)
		f.openIdle(0)
		testcheck.Must(t, f.control.AppendChangefeed(feed, 0, []byte("d")))

		if _, end, err := ydb.Retained(t.Context(), f.conn.Topics(), feed, 0); end != 4 || err != nil {
			t.Errorf("got the end %d and the error %v, want 4", end, err)
		}
	})
}

func TestDescriptionOfAnEarlierChangefeedSkipsNothing(t *testing.T) {
	withTopic(t, func(t *testing.T, f *fixture) {
		f.createFeed(1)
		testcheck.Must(t, f.control.Expire(feed))
		f.openIdle(0).Close()

		testcheck.Must(t, f.control.DropChangefeed(feed))
		f.createFeed(1)
		reader := f.openIdle(0)
		reader.Grant(1 << 20)
		if messages, _, err := reader.Read(); len(messages) != 3 || err != nil {
			t.Errorf("got %d messages and the error %v, want 3", len(messages), err)
		}
	})
}
