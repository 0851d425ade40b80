package fanout

import (
	"math"
	"sync"

	"sqsgate/gateway/sns/filter"
)

// bodyFields caches the fields that a topic's filter policies test in message bodies.
type bodyFields struct {
	mu     sync.Mutex
	listed *listing
	fields *filter.Fields
}

// of returns the fields of the listed subscriptions, or nil if none of them filters on the body.
func (b *bodyFields) of(l *listing) *filter.Fields {
	b.mu.Lock()
	defer b.mu.Unlock()
	if l == b.listed {
		return b.fields
	}

	policies := make([]*filter.Policy, len(l.entries))
	for i, e := range l.entries {
		policies[i] = e.Settings.Filter
	}
	// Cached messages refer to their fields, so avoid a second copy.
	if fields := filter.FieldsOf(policies); !fields.Equal(b.fields) {
		b.fields = fields
	}
	b.listed = l
	return b.fields
}

// sharedBody is a cached message's body, parsed once for all filter policies.
type sharedBody struct {
	// document returns nil if the body has no text, or if the cache has no room for its values. Each subscription then
	// examines the message itself, as does one whose policy has gained a field since the message was read.
	document func() *filter.Document
	cheap    *filter.Document // the same document, if it is ready and quick to filter
}

// shareBodies gives the messages of a new chunk their shared bodies. It parses those whose text is at hand. The others
// would take long to decompress, so the first worker that needs one parses it, while the other workers wait.
func (c *cache) shareBodies(k *chunk, fields *filter.Fields) {
	if fields == nil {
		return
	}

	for i := range k.publications {
		p := &k.publications[i]
		p.body = &sharedBody{document: sync.OnceValue(func() *filter.Document { return c.parse(k, p, fields) })}
		if !p.Cheap(math.MaxInt) {
			continue
		}
		if d := p.body.document(); d != nil && d.Weight() <= cheapPublication {
			p.body.cheap = d
		}
	}
}

// parse reads the fields of a message, and charges the result to its chunk.
func (c *cache) parse(k *chunk, p *Publication, fields *filter.Fields) *filter.Document {
	text, ok := p.Text()
	if !ok {
		return nil
	}
	d := fields.Read(text)
	if d == nil || !c.grow(k, int64(d.Bytes())) {
		return nil
	}
	return d
}

// accepts reports whether the filter policy accepts a message.
func (s *Settings) accepts(p *Publication) bool {
	if p.body != nil && s.Filter != nil && s.Filter.Scope() == filter.Body {
		if d := p.body.document(); d != nil && d.Covers(s.Filter) {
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
