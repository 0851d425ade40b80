package members

import "errors"

// Member is a gateway that serves queues.
type Member struct {
	ID        ID
	Name      string // decides which queues it owns
	Peer      string // address for other gateways; empty if it is standalone
	Protocols Protocols
	Joined    int64 // order of its registration
}

// ID identifies a gateway process. It is random.
type ID [16]byte

// Protocols is the range of peer protocol versions that a gateway supports, both ends included.
type Protocols struct{ Min, Max uint32 }

// overlaps reports whether p and q have a version in common.
func (p Protocols) overlaps(q Protocols) bool {
	return p.Min <= q.Max && q.Min <= p.Max
}

// Limits of a gateway's name and peer address, in bytes.
const (
	MaxName = 255
	MaxPeer = 255
)

// ErrFormat means that data is not a registration of a known format.
// Readers skip it, because other programs may have written it.
var ErrFormat = errors.New("members: not a registration")
