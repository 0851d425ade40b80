package replica

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
)

// Condition makes a set record void if an attribute that its values depend on has changed.
//
// The values alone would decide that, but a snapshot of release 0.19 can hold the value of a void record. A gateway that
// starts from one would then reject every later record. ReadAt and Repeated let it accept the next.
type Condition struct {
	// Digests holds, by attribute, the digest of the value that the writer has read.
	Digests map[string]string `json:"digests"`
	// ReadAt is the position up to which the writer had read the log.
	ReadAt int64 `json:"read_at"`
	// Repeated means that the record follows a void one of the same change. Only release 0.20 wrote it.
	Repeated bool `json:"repeated,omitempty"`
}

// NewCondition returns the condition that the named attributes keep their values, or nil if there are no names.
func NewCondition(attributes map[string]string, names []string, readAt int64) *Condition {
	if len(names) == 0 {
		return nil
	}
	c := &Condition{Digests: make(map[string]string, len(names)), ReadAt: readAt}
	for _, name := range names {
		c.Digests[name] = digestOf(attributes[name])
	}
	return c
}

func digestOf(value string) string {
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:16])
}

// holds reports whether a set record with the condition c, which may be nil, takes effect on e.
func (s *state) holds(c *Condition, e *Entry) bool {
	if c == nil {
		return true
	}
	for name, digest := range c.Digests {
		at, known := e.setAt[name]
		if !known && !c.Repeated {
			at = s.restoredUpto - 1 // the last record of a snapshot without offsets may have set it
		}
		if at >= c.ReadAt && digestOf(e.Attributes[name]) != digest {
			return false
		}
	}
	return true
}

// noteSet remembers that the record at offset has set or removed attributes of e.
func (e *Entry) noteSet(offset int64, r *Record) {
	setAt := make(map[string]int64, len(e.setAt)+len(r.Set)+len(r.Remove))
	maps.Copy(setAt, e.setAt)
	for name := range r.Set {
		setAt[name] = offset
	}
	for _, name := range r.Remove {
		setAt[name] = offset
	}
	e.setAt = setAt
}
