package broker

import (
	"encoding/base64"
	"net/url"
	"slices"
	"strings"

	"sqsgate/codec"
	"sqsgate/consumer"
	"sqsgate/gateway/broker/forward"
	"sqsgate/gateway/sns/filter"
	"sqsgate/internal/human"
)

// partitionKeyItem is the metadata item that the keyed writers of YDB's SDKs set.
const partitionKeyItem = "__partition_key"

// matcher checks the contents of messages against a selection.
type matcher struct {
	broker     *Broker
	queue      *Queue
	decoder    *codec.Decoder
	id         string
	attributes url.Values
	contains   []byte
	policy     *filter.Policy
	// noteUnreadable gets each message that does not match, but whose body could not be decompressed.
	noteUnreadable func(consumer.Position)
}

// newMatcher returns nil if the selection does not depend on the contents.
func (b *Broker) newMatcher(q *Queue, s *forward.Selection, decoder *codec.Decoder, noteUnreadable func(consumer.Position)) (_ consumer.Matcher, err error) {
	if *s == (forward.Selection{Since: s.Since, Until: s.Until}) {
		return nil, nil
	}
	m := &matcher{broker: b, queue: q, decoder: decoder, id: s.ID, contains: []byte(s.Contains), noteUnreadable: noteUnreadable}
	if m.attributes, err = url.ParseQuery(s.Attributes); err == nil {
		m.policy, err = filter.Parse(s.Filter, filter.Body)
	}
	return m, err
}

func (s *matcher) Match(at consumer.Position, r codec.Record) (ok bool, cost int) {
	m, headers, _ := s.broker.opts.Encodings.DecodeApart(r) // A receive skips invalid metadata too.
	if s.id != "" && !strings.EqualFold(s.id, s.broker.messageID(s.queue, at, &m)) {
		return false, 0
	}
	if !s.matchesAttributes(m.Attributes, headers, r) {
		return false, 0
	}
	if len(s.contains) == 0 && s.policy == nil {
		return true, 0
	}
	body, described, cost := plainBody(s.decoder, &m)
	_, found := human.Find(body, s.contains)
	ok = found && s.policy.Selects(body)
	if !ok && described.LastError != "" {
		s.noteUnreadable(at)
	}
	return ok, cost
}

func (s *matcher) matchesAttributes(regular []codec.Attribute, headers codec.Headers, r codec.Record) bool {
	if len(s.attributes) == 0 {
		return true
	}

	for _, item := range r.Items() { // The partition key is not an attribute, but is shown with the message.
		if item.Key == partitionKeyItem {
			headers = append(slices.Clip(headers), item)
		}
	}

	_, searched := headers.Merge(regular)
	for name, values := range s.attributes {
		matches := func(a codec.Attribute) bool {
			named := name == a.Name || name == a.Name+":"+a.DataType
			return named && slices.Contains(values, shownValue(a))
		}
		if !slices.ContainsFunc(searched, matches) {
			return false
		}
	}
	return true
}

func shownValue(a codec.Attribute) string {
	if a.Binary() {
		return base64.StdEncoding.EncodeToString(a.Value)
	}
	return string(a.Value)
}
