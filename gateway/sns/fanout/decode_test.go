package fanout

import (
	"bytes"
	"compress/gzip"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/codec"
	"sqsgate/consumer/follow"
	"sqsgate/internal/clock"
	"sqsgate/internal/testing/testcheck"
)

// The missing offsets are duplicates.
func TestSplitBatchesCoverEveryOffset(t *testing.T) {
	blob := follow.Batch{From: 10, To: 20}
	for _, offset := range []int64{11, 12, 14, 15, 17} {
		blob.Messages = append(blob.Messages, follow.Message{Offset: offset, Record: codec.Record{Data: make([]byte, chunkBytes/2)}})
	}

	type part struct {
		from, to int64
		messages int
		removed  bool
	}
	var got []part
	for _, b := range splitBatches([]follow.Batch{{To: 10, Removed: true}, blob}) {
		got = append(got, part{b.From, b.To, len(b.Messages), b.Removed})
	}

	want := []part{{0, 10, 0, true}, {10, 14, 2, false}, {14, 17, 2, false}, {17, 20, 1, false}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTextsStayWithinTheCache(t *testing.T) {
	const limit, textBytes = 1 << 20, 1000
	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	_, err := writer.Write(bytes.Repeat([]byte("x"), textBytes))
	testcheck.Must(t, err)
	testcheck.Must(t, writer.Close())

	for name, c := range map[string]struct {
		age                time.Duration
		count              int
		other              int64 // bytes of another partition's chunk
		minCount, maxCount int   // texts
		evicts             bool
	}{
		"caught up, beside a stalled subscription": {count: 100, other: limit, minCount: 100, maxCount: 100, evicts: true},
		"a burst":                         {count: 600, minCount: 1, maxCount: limit / 2 / textBytes},
		"a small backlog":                 {age: time.Hour, count: 100, minCount: 100, maxCount: 100},
		"a large backlog":                 {age: time.Hour, count: 600, minCount: 100, maxCount: limit / 4 / textBytes},
		"a backlog beside other backlogs": {age: time.Hour, count: 100, other: limit},
	} {
		synctest.Test(t, func(t *testing.T) {
			opts := Options{Clock: new(clock.Clock), MessageID: func(int64, int64) string { return "id" }}
			d := &dispatcher{topic: &Topic{opts: opts}, cache: &cache{limit: limit}}
			var other shelf
			d.cache.add(&other, &chunk{to: 1, bytes: c.other})

			m := follow.Message{Millis: time.Now().Add(-c.age).UnixMilli(), Record: codec.Record{Codec: codec.Gzip, Data: compressed.Bytes()}}
			k := d.newChunk(&follow.Batch{To: int64(c.count), Messages: slices.Repeat([]follow.Message{m}, c.count)})
			d.cache.add(&d.shelf, k)

			texts := 0
			for i := range k.publications {
				if k.publications[i].Cheap(math.MaxInt) {
					texts++
				}
			}
			if evicted := len(other.chunks) == 0; texts < c.minCount || texts > c.maxCount || evicted != c.evicts {
				t.Errorf("%s: %d texts are kept, want %d to %d; the other chunk is evicted: %v", name, texts, c.minCount, c.maxCount, evicted)
			}

			d.cache.dropBelow(&other, math.MaxInt64)
			if size := d.cache.size(); size != k.bytes || size < int64(texts*textBytes) {
				t.Errorf("%s: the cache counts %d bytes for a chunk of %d with %d texts", name, size, k.bytes, texts)
			}
		})
	}
}

func TestDispatcherFiltersALargeBodyByItsSharedValues(t *testing.T) {
	wants, other := onBody(t, `{"a":[1]}`), onBody(t, `{"a":[2]}`)
	d := &dispatcher{topic: &Topic{opts: Options{MessageID: func(int64, int64) string { return "id" }}}, cache: &cache{limit: 1 << 20}}
	d.topic.roster.apply(entriesOf(wants, other))
	body := append([]byte(`{"a":1}`), bytes.Repeat([]byte(" "), cheapPublication)...)
	k := d.newChunk(&follow.Batch{To: 1, Messages: []follow.Message{{Record: codec.Record{Codec: codec.Raw, Data: body}}}})

	for settings, want := range map[*Settings]bool{wants: false, other: true} {
		c := cursorWith(d, settings)
		if got := c.skips(k); got != want {
			t.Errorf("skips = %v, want %v", got, want)
		}
	}
}
