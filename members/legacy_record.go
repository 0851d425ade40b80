package members

// This file is needed only to read the heartbeat log of release 0.2.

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

// Ask is a special value of Record.Last. An Expel record with it evicts nobody, and requests an immediate heartbeat
// from the member.
const Ask = -1
