package filter

import (
	"hash/crc32"
	"math/bits"

	"sqsgate/codec"
)

// Signature is a small Bloom filter of the values in attributes or in a body. For a policy that requires exact strings,
// it rules out most messages without evaluating the policy. A policy can match a message only if their signatures share a bit.
type Signature uint64

const (
	// anyMessage is set in the signature of every message.
	anyMessage Signature = 1
	anything             = ^Signature(0)
)

func signatureOf(text []byte) Signature { return 2 << (crc32.ChecksumIEEE(text) % 63) }

// SignatureOf returns the signature of a message with the given attributes.
func SignatureOf(attributes []codec.Attribute) Signature {
	s := anyMessage
	for i := range attributes {
		if attributes[i].DataType == "String.Array" {
			return anything
		}
		s |= signatureOf(attributes[i].Value)
		if plain := unescape(attributes[i].Value); plain != nil {
			s |= signatureOf(plain)
		}
	}
	return s
}

// maxSignedValues is the number of values above which a document's signature would rule out too little to be worth its time.
const maxSignedValues = 64

// Signature returns the signature of the body. It applies only to the policies that the document covers.
func (d *Document) Signature() Signature {
	if len(d.values) > maxSignedValues {
		return anything
	}

	s := anyMessage
	for i := range d.values {
		if v := d.values[i].unpack(d.texts); v.kind == scalarString {
			s |= signatureOf([]byte(v.text))
		}
	}
	return s
}

// Signature returns the signature of the policy for one part of a message.
func (p *Policy) Signature(part Scope) Signature {
	if p == nil || p.scope != part {
		return anything
	}

	var s Signature
	for _, b := range p.branches {
		s |= b.signature()
	}
	return s
}

// signature returns that of the most selective term, which is enough because all terms must hold.
func (b branch) signature() Signature {
	s := anything
	for _, t := range b {
		if next := t.signature(); bits.OnesCount64(uint64(next)) < bits.OnesCount64(uint64(s)) {
			s = next
		}
	}
	return s
}

func (t *term) signature() (s Signature) {
	for i := range t.conditions {
		c := &t.conditions[i]
		if c.kind != kindEqual || c.negated || c.value.kind != scalarString {
			return anything
		}
		s |= signatureOf([]byte(c.value.text))
	}
	return s
}
