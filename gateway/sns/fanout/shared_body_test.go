package fanout

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"

	"sqsgate/codec"
	"sqsgate/gateway/sns/filter"
	"sqsgate/gateway/sns/notification"
	"sqsgate/internal/testing/testcheck"
)

func onBody(t *testing.T, policy string) *Settings {
	t.Helper()
	parsed, err := filter.Parse(policy, filter.Body)
	testcheck.Must(t, err)
	return &Settings{Subscription: notification.Subscription{Filter: parsed}}
}

func listingOf(all ...*Settings) *listing {
	l := new(listing)
	for _, s := range all {
		l.entries = append(l.entries, &Entry{Settings: s})
	}
	return l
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
	c.shareBodies(k, new(bodyFields).of(listingOf(subscriptions...)))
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
	var b bodyFields
	a := onBody(t, `{"a":[1]}`)
	first := b.of(listingOf(a))
	if b.of(listingOf(a, onBody(t, `{"a":[2]}`))) != first {
		t.Error("equal fields are not reused")
	}
	other := onBody(t, `{"b":[1]}`)
	if !b.of(listingOf(a, other)).Read([]byte(`{}`)).Covers(other.Filter) {
		t.Error("a new subscription's field is not read")
	}
	if b.of(listingOf(&Settings{})) != nil {
		t.Error("bodies are parsed for a subscription without a filter")
	}
}
