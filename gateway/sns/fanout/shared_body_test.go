package fanout

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"weak"

	"sqsgate/codec"
	"sqsgate/consumer/follow"
	"sqsgate/gateway/sns/filter"
	"sqsgate/internal/testing/testcheck"
)

func onBody(t testing.TB, policy string) *Settings {
	t.Helper()
	parsed, err := filter.Parse(policy, filter.Body)
	testcheck.Must(t, err)
	return &Settings{Filter: parsed}
}

// entriesOf returns subscriptions with the IDs 1, 2 and so on.
func entriesOf(all ...*Settings) map[uint64]*Entry {
	entries := make(map[uint64]*Entry)
	for i, s := range all {
		e := entryWith(s)
		e.ID = uint64(i + 1)
		entries[e.ID] = e
	}
	return entries
}

func gzipped(t *testing.T, text string) codec.Record {
	t.Helper()
	var stored bytes.Buffer
	w := gzip.NewWriter(&stored)
	_, err := w.Write([]byte(text))
	testcheck.Must(t, err)
	testcheck.Must(t, w.Close())
	return codec.Record{Codec: codec.Gzip, Data: stored.Bytes()}
}

// cached adds a chunk with one message, without keeping its decompressed text.
func cached(c *cache, s *shelf, r codec.Record, subscriptions ...*Settings) *Publication {
	k := &chunk{to: 1, publications: make([]Publication, 1)}
	p := &k.publications[0]
	p.Record = r
	p.Decode(codec.Encodings{})
	var subscribed roster
	subscribed.apply(entriesOf(subscriptions...))
	c.shareBodies(k, subscribed.bodyFields())
	c.add(s, k)
	return p
}

func TestBodyIsParsedOnceForAllSubscriptions(t *testing.T) {
	var all []*Settings
	for i := range 20 {
		all = append(all, onBody(t, fmt.Sprintf(`{"tenant":["t%d"]}`, i)))
	}
	text := `{"note":"` + strings.Repeat("x", 200_000) + `","tenant":"t0"}`

	for name, r := range map[string]codec.Record{"plain": {Codec: codec.Raw, Data: []byte(text)}, "compressed": gzipped(t, text)} {
		c, s := &cache{limit: 1 << 20}, new(shelf)
		p := cached(c, s, r, all...)
		if mayAccept := all[1].mayAccept(p, false); mayAccept != (name == "compressed") {
			t.Errorf("%s: mayAccept = %v, but the dispatcher must decide exactly when it need not decompress", name, mayAccept)
		}

		var workers sync.WaitGroup
		for i, settings := range all {
			workers.Go(func() {
				if got := settings.accepts(p); got != (i == 0) {
					t.Errorf("%s: subscription %d accepts the message: %v", name, i, got)
				}
			})
		}
		workers.Wait()

		if allocations := testing.AllocsPerRun(5, func() { all[1].accepts(p) }); allocations > 0 {
			t.Errorf("%s: a later subscription makes %v allocations, want none", name, allocations)
		}
		if got, want := c.size(), int64(p.document().Bytes()); got != want {
			t.Errorf("%s: the cache counts %d bytes, want %d", name, got, want)
		}
		c.dropBelow(s, math.MaxInt64)
		if c.size() != 0 {
			t.Errorf("%s: the empty cache counts %d bytes", name, c.size())
		}
	}
}

func TestSharingChangesNoResult(t *testing.T) {
	listed := []*Settings{onBody(t, `{"a":[1]}`), onBody(t, `{"a":[2]}`), {}}
	later := []*Settings{onBody(t, `{"b":[1]}`), onBody(t, `{"b":[{"exists":false}]}`), onBody(t, `{"a":[{"exists":false}]}`)}
	const text = `{"a":1,"b":1}`
	for name, r := range map[string]codec.Record{
		"plain":       {Codec: codec.Raw, Data: []byte(text)},
		"not JSON":    {Codec: codec.Raw, Data: []byte("a")},
		"binary":      {Codec: codec.Raw, Data: []byte("\x00")},
		"compressed":  gzipped(t, text),
		"corrupt":     {Codec: codec.Gzip, Data: []byte(text)},
		"too large":   gzipped(t, text+strings.Repeat(" ", 1<<20)),
		"many values": {Codec: codec.Raw, Data: []byte(`{"a":[` + strings.Repeat("0,", cheapPublication) + `1]}`)},
	} {
		for _, limit := range []int64{1, 8 << 20} {
			c := &cache{limit: limit}
			p := cached(c, new(shelf), r, listed...)
			for i, s := range append(later, listed...) {
				want := s.Matches(&p.Publication)
				if s.accepts(p) != want || s.mayAccept(p, true) != want || (want && !s.mayAccept(p, false)) {
					t.Errorf("%s, cache of %d bytes: subscription %d does not get the result %v", name, limit, i, want)
				}
			}
			if _, hasText := p.Text(); c.size() > limit || (!hasText && p.document() != nil) {
				t.Errorf("%s: %d of %d bytes are used, or a body without text is shared", name, c.size(), limit)
			}
			if name == "many values" && !listed[1].mayAccept(p, false) {
				t.Error("the dispatcher filters a message with many values")
			}
		}
	}
}

func TestEvictedChunkIsNotCharged(t *testing.T) {
	c, s := &cache{limit: 1 << 20}, new(shelf)
	settings := onBody(t, `{"a":[1]}`)
	p := cached(c, s, gzipped(t, `{"a":1}`), settings)
	c.dropBelow(s, math.MaxInt64)

	if accepted := settings.accepts(p); !accepted || c.size() != 0 {
		t.Errorf("accepted = %v, and the empty cache counts %d bytes", accepted, c.size())
	}
}

func TestBodyFieldsFollowTheSubscriptions(t *testing.T) {
	var r roster
	after := func(changes map[uint64]*Entry) *filter.Fields {
		r.apply(changes)
		return r.bodyFields()
	}
	a := onBody(t, `{"a":[1]}`)
	first := after(entriesOf(a))
	if after(entriesOf(a, onBody(t, `{"a":[2]}`))) != first {
		t.Error("equal fields are not reused")
	}
	other := onBody(t, `{"b":[{"exists":false}]}`)
	if !after(entriesOf(a, other)).Read([]byte(`{}`)).Covers(other.Filter) {
		t.Error("a changed subscription's field is not read")
	}
	if d := after(map[uint64]*Entry{2: nil}).Read([]byte(`{}`)); d.Covers(other.Filter) || !d.Covers(a.Filter) {
		t.Error("the fields are not those of the remaining subscription")
	}
	if after(entriesOf(&Settings{})) != nil {
		t.Error("bodies are parsed for a subscription without a filter")
	}
}

// A signature knows only the values of the fields that were read.
func TestSignatureRulesOutOnlyBodiesWhoseFieldsWereRead(t *testing.T) {
	wants, other, later := onBody(t, `{"a":["x"]}`), onBody(t, `{"a":["y"]}`), onBody(t, `{"b":["z"]}`)
	p := cached(&cache{limit: 1 << 20}, new(shelf), codec.Record{Codec: codec.Raw, Data: []byte(`{"a":"x","b":"z"}`)}, wants, other)

	d := new(dispatcher)
	c := cursorWith(d, other)
	if !c.rulesOut(p.body) {
		t.Error("the signature does not rule out another value")
	}
	for _, settings := range []*Settings{later, wants, {}} {
		d.updateCursor(c, entryWith(settings))
		if c.rulesOut(p.body) {
			t.Errorf("the signature rules out a message that %v accepts", settings.Filter)
		}
	}
}

func TestHeavyDocumentIsSharedButNotKept(t *testing.T) {
	wants, other := onBody(t, `{"a":[1]}`), onBody(t, `{"a":[2]}`)
	c := &cache{limit: 8 << 20}
	p := cached(c, new(shelf), codec.Record{Codec: codec.Raw, Data: []byte(`{"a":[` + strings.Repeat("0,", 100_000) + `1]}`)}, wants, other)

	inUse := p.document()
	runtime.GC()
	if inUse == nil || p.document() != inUse {
		t.Fatal("two subscriptions do not share the document")
	}

	watched := weak.Make(inUse)
	runtime.GC()
	if watched.Value() != nil || c.size() != 0 {
		t.Errorf("the cached message keeps its unused document, and the cache counts %d bytes", c.size())
	}
	if !wants.accepts(p) || other.accepts(p) {
		t.Error("the result changes once the document has been collected")
	}
}

// BenchmarkLongArraysBehindSlowQueues caches 400 messages of 240 KB, each with one long array that twenty subscriptions
// filter on. It reports the memory that stays in use, as a multiple of the bodies' size.
func BenchmarkLongArraysBehindSlowQueues(b *testing.B) {
	const messages, subscriptions, bodyBytes = 400, 20, 240_000
	body := []byte(`{"a":[0`)
	for n := 10_000; len(body) < bodyBytes; n++ {
		body = fmt.Appendf(body, ",%d", n)
	}
	body = append(body, "]}"...)
	inUse := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}

	for b.Loop() {
		opts := Options{MessageID: func(int64, int64) string { return "id" }}
		d := &dispatcher{topic: &Topic{opts: opts}, cache: &cache{limit: math.MaxInt32}}
		d.topic.roster.apply(entriesOf(slices.Repeat([]*Settings{onBody(b, `{"a":[0]}`)}, subscriptions)...))
		before := inUse()
		for offset := range int64(messages) {
			m := follow.Message{Offset: offset, Record: codec.Record{Codec: codec.Raw, Data: body}}
			d.cache.add(&d.shelf, d.newChunk(&follow.Batch{From: offset, To: offset + 1, Messages: []follow.Message{m}}))
		}
		b.ReportMetric((inUse()-before)/(messages*bodyBytes), "memory/bodies")
		runtime.KeepAlive(d)
	}
}
