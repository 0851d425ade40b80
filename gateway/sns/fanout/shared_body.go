package fanout

import (
	"cmp"
	"math"
	"sync"
	"weak"

	"sqsgate/gateway/sns/filter"
)

// sharedBody is a cached message's body, parsed once for all filter policies.
type sharedBody struct {
	cache     *cache
	chunk     *chunk
	fields    *filter.Fields
	cheap     *filter.Document // the document, if it was ready when the chunk was added and is quick to filter
	signature filter.Signature // of cheap

	mu       sync.Mutex // held while the body is parsed
	unshared bool       // the body has no document
	light    *filter.Document
	// A document that is slow to filter can be several times the size of its body. Behind slow queues, such documents
	// would crowd the messages out of the cache. So one stays only until a garbage collection finds it unused, which is
	// long enough for the subscriptions that reach the message at about the same time.
	heavy weak.Pointer[filter.Document]
}

// shareBodies gives the messages of a new chunk their shared bodies. It parses those whose text is at hand. The others
// would take long to decompress, so the first worker that needs one parses it, while the other workers wait.
func (c *cache) shareBodies(k *chunk, fields *filter.Fields) {
	if fields == nil {
		return
	}

	for i := range k.publications {
		p := &k.publications[i]
		p.body = &sharedBody{cache: c, chunk: k, fields: fields}
		if !p.Cheap(math.MaxInt) {
			continue
		}
		if d := p.document(); d != nil && isLight(d) {
			p.body.cheap = d
			p.body.signature = d.Signature()
		}
	}
}

// document returns the shared document of a message. It returns nil if the body has no text, or if the cache has no room
// for its values. Each subscription then examines the message itself, as does one whose policy has gained a field since
// the message was read.
func (p *Publication) document() *filter.Document {
	b := p.body
	b.mu.Lock()
	defer b.mu.Unlock()
	if d := cmp.Or(b.light, b.heavy.Value()); d != nil || b.unshared {
		return d
	}

	var d *filter.Document
	if text, ok := p.Text(); ok {
		d = b.fields.Read(text)
	}
	switch {
	case d != nil && !isLight(d):
		b.heavy = weak.Make(d)
	case d != nil && b.cache.grow(b.chunk, int64(d.Bytes())):
		b.light = d
	default:
		b.unshared = true
		return nil
	}
	return d
}

// isLight reports whether a document is quick to filter.
func isLight(d *filter.Document) bool { return d.Weight() <= cheapPublication }

// rulesOut reports whether the signature of a body shows that the filter policy rejects it. b may be nil.
func (c *cursor) rulesOut(b *sharedBody) bool {
	if b == nil || b.cheap == nil || b.signature&c.bodySignature != 0 {
		return false
	}
	if c.coveredBy != b.fields && !b.cheap.Covers(c.Settings.Filter) {
		return false
	}
	c.coveredBy = b.fields
	return true
}

// accepts reports whether the filter policy accepts a message.
func (s *Settings) accepts(p *Publication) bool {
	if p.body != nil && s.Filter != nil && s.Filter.Scope() == filter.Body {
		if d := p.document(); d != nil && d.Covers(s.Filter) {
			return d.Match(s.Filter)
		}
	}
	return s.Matches(&p.Publication)
}

// mayAccept is like accepts, but returns true if finding out would be expensive. small means that the whole message
// is quick to filter.
func (s *Settings) mayAccept(p *Publication, small bool) bool {
	if b := p.body; b != nil && b.cheap != nil && b.cheap.Covers(s.Filter) {
		return b.cheap.Match(s.Filter)
	}
	return !small || s.accepts(p)
}
