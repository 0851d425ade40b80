package members

// ID identifies a gateway process. It is random.
type ID [16]byte

// Protocols is the range of peer protocol versions that a gateway supports, both ends included.
type Protocols struct{ Min, Max uint32 }

// overlaps reports whether p and q have a version in common.
func (p Protocols) overlaps(q Protocols) bool {
	return p.Min <= q.Max && q.Min <= p.Max
}

// Kind is the type of a [Record].
type Kind uint8

// Kinds of records. A view skips other kinds.
const (
	Join  Kind = iota + 1 // the member joins
	Beat                  // a heartbeat of the member
	Leave                 // the member leaves
	Expel                 // another gateway evicts the member
)

// Record is an entry of the heartbeat log of earlier versions.
type Record struct {
	Kind   Kind
	Member ID // the subject of the record

	// These are set in a Join and a Beat.
	Name      string
	Peer      string
	Protocols Protocols

	// Last is set in an Expel. It is the offset of the member's last record that the writer has read, or Ask.
	Last int64
}

// Ask is the Last of an Expel that evicts nobody and requests an immediate heartbeat from the member.
const Ask = -1
