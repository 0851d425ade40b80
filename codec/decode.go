package codec

// Decode converts any topic record to the SQS message that a receiver gets.
//
// A Raw body of valid SQS characters is returned as text. Any other body is returned as
// base64 of the stored bytes, and BodyEncoding names their format. The writer's [Headers]
// become attributes, unless OmitHeaders is set. Invalid metadata items
// are skipped; problems counts them, plus one for a corrupt envelope. GroupID is the
// record's own group; [Header.Group] adds the fallback to the producer ID. The result may
// alias r.Data and r.Metadata.
func (e Encodings) Decode(r Record) (m Message, problems int) {
	return e.DecodeReusing(r, nil)
}

// DecodeReusing is [Encodings.Decode] for a loop. It overwrites spare, which is the Attributes of an earlier result, and
// allocates no name that is unchanged.
func (e Encodings) DecodeReusing(r Record, spare []Attribute) (m Message, problems int) {
	m, headers, problems := e.decodeApart(r, spare)
	m.Attributes, _ = headers.Merge(m.Attributes)
	return m, problems
}

// DecodeApart is like [Encodings.Decode], but keeps the headers apart from the message's regular attributes.
func (e Encodings) DecodeApart(r Record) (m Message, headers Headers, problems int) {
	return e.decodeApart(r, nil)
}

func (e Encodings) decodeApart(r Record, spare []Attribute) (m Message, headers Headers, problems int) {
	content := envelope{body: r.Data}
	opened := false
	if r.Codec == Envelope {
		if inner, err := open(r.Data); err == nil {
			content = inner
			opened = true
		} else {
			problems++
		}
	}

	m.DelaySeconds = -1
	items := content.allItems(r.Metadata)
	for i := range items {
		if !m.parseItem(&items[i], spare) {
			problems++
		}
	}
	if opened {
		m.Attributes = content.attributes
	}
	if !e.OmitHeaders {
		headers = headersOf(items)
	}

	switch {
	case r.Codec != 0 && r.Codec != Raw && !opened:
		m.Body, m.BodyEncoding = base64Body(r.Data), e.Name(r.Codec)
	case ValidBody(content.body):
		m.Body = content.body
	default:
		m.Body, m.BodyEncoding = base64Body(content.body), encodingBase64
	}
	return m, headers, problems
}

// parseItem parses one metadata item into m and reports whether it is valid. Unknown keys are
// ignored and count as valid. If a key occurs twice, the first value wins.
func (m *Message) parseItem(item *Item, spare []Attribute) bool {
	switch item.Key {
	case keyGroup:
		return parseText(&m.GroupID, item.Value, MaxMetadataBytes)
	case keyDeduplication:
		return m.parseOwnID(item.Value)
	case keyPrivateDeduplication:
		if m.DeduplicationID == "" {
			m.PrivateDeduplication = parseText(&m.DeduplicationID, item.Value, MaxMetadataBytes)
			return m.PrivateDeduplication
		}
		return true
	case keyAppliedDeduplication:
		if m.DeduplicationID == "" {
			m.Deduplicated = parseText(&m.DeduplicationID, item.Value, MaxMetadataBytes)
			return m.Deduplicated
		}
		return true
	case keyDelay:
		v, ok := parseNumber(item.Value, maxDelaySeconds)
		if ok && m.DelaySeconds < 0 {
			m.DelaySeconds = int(v)
		}
		return ok
	case keyAttributes:
		if m.Attributes != nil {
			spare = nil
		}
		list, err := decodeAttributes(item.Value, spare)
		if err == nil && m.Attributes == nil {
			m.Attributes = list
		}
		return err == nil
	case keyTraceHeader:
		return parseText(&m.TraceHeader, item.Value, MaxMetadataBytes)
	case keySenderID:
		return parseText(&m.SenderID, item.Value, maxTextBytes)
	case keyMessageID:
		return parseText(&m.MessageID, item.Value, maxTextBytes)
	case keyDeadLetterSource:
		return parseText(&m.DeadLetterSource, item.Value, maxTextBytes)
	case keySentMillis:
		v, ok := parseNumber(item.Value, maxMillis)
		if ok && m.SentMillis == 0 {
			m.SentMillis = v
		}
		return ok
	case keyFirstReceivedMillis:
		v, ok := parseNumber(item.Value, maxMillis)
		if ok && m.FirstReceivedMillis == 0 {
			m.FirstReceivedMillis = v
		}
		return ok
	case keyReceiveCount:
		v, ok := parseNumber(item.Value, maxReceiveCount)
		if ok && m.ReceiveCount == 0 {
			m.ReceiveCount = int(v)
		}
		return ok
	default:
		return true
	}
}

// parseOwnID parses the message_deduplication_id item. It overrides an ID under one of sqsgate's private keys, which a
// Topic API writer may have copied from another record. [Peek] does the same.
func (m *Message) parseOwnID(value []byte) bool {
	copied := m.PrivateDeduplication || m.Deduplicated
	if copied && len(value) > 0 {
		m.DeduplicationID = ""
		m.PrivateDeduplication = false
		m.Deduplicated = false
	}
	return parseText(&m.DeduplicationID, value, MaxMetadataBytes)
}

func parseText(to *string, value []byte, limit int) bool {
	if len(value) > limit || !ValidBody(value) {
		return false
	}
	if *to == "" {
		*to = string(value)
	}
	return true
}
