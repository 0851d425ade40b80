package members

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// owner returns the member with the highest hash of its name and the queue (rendezvous hashing).
// A member that joins or leaves therefore moves only the queues that it gains or had.
func owner(members []Member, queue string) (Member, bool) {
	if len(members) == 1 {
		return members[0], true
	}
	var best Member
	var highest uint64
	for i, m := range members {
		if w := weight(m.Name, queue); i == 0 || w > highest {
			best, highest = m, w
		}
	}
	return best, len(members) > 0
}

// weight prefixes the name with its length, so that different pairs hash different bytes.
func weight(name, queue string) uint64 {
	b := binary.AppendUvarint(make([]byte, 0, 256), uint64(len(name)))
	b = append(append(b, name...), queue...)
	sum := sha256.Sum256(b)
	return binary.BigEndian.Uint64(sum[:])
}

// Home returns the member that owns the queue, or false if there are no members.
func (v *View) Home(queue string) (Member, bool) { return owner(v.members, queue) }

// MandateAge is the greatest age of the heartbeat that [View.Mandate] accepts.
//
// Deprecated: Gateways no longer write heartbeats; the coordination session bounds ownership.
const MandateAge = 600 * time.Millisecond

// Mandate reports whether self owns the queue and started to write its last heartbeat, at sent,
// no more than [MandateAge] before now.
//
// Deprecated: Gateways no longer write heartbeats. Use cluster.Cluster.Mandate.
func (v *View) Mandate(self ID, queue string, sent, now time.Time) bool {
	home, ok := v.Home(queue)
	return ok && home.ID == self && home.Last > home.Joined && now.Sub(sent) <= MandateAge
}
