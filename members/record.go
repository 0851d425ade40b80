package members

// ID names one membership of one process. It is random; a process that was
// expelled joins again with another one.
type ID [16]byte

// Kind says what a [Record] does.
type Kind uint8

// Kinds of records. A view skips others.
const (
	Join  Kind = iota + 1 // the member comes
	Beat                  // the member lives
	Leave                 // the member goes
	Expel                 // another gateway takes the member for dead
)

// Protocols is the range of versions that a gateway speaks, both ends included.
type Protocols struct{ Min, Max uint32 }

// overlaps reports whether p and q have a version in common.
func (p Protocols) overlaps(q Protocols) bool {
	return p.Min <= q.Max && q.Min <= p.Max
}

// Record is an entry of the log.
type Record struct {
	Kind   Kind
	Member ID // whom it is about

	// Of a Join and of a Beat.
	Name      string // of the gateway; decides which queues it gets
	Peer      string // address for other gateways
	Protocols Protocols

	// Last is, in an Expel, the offset of the last record by the member that
	// the writer of the Expel has read, or Ask.
	Last int64
}

// Ask is the Last of an Expel that expels no member: its writer does not reach the member, and wants
// it to beat at once if it lives.
const Ask = -1
