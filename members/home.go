package members

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// MandateAge is how long ago a gateway may have begun to write the beat that
// its mandate rests on.
const MandateAge = 600 * time.Millisecond

// Home returns the member that serves the queue: the one with the highest hash
// of its name and the queue. False: there are no members. A member that comes
// or goes changes the home of the queues that it gets or had, and of no others.
func (v *View) Home(queue string) (Member, bool) {
	var home Member
	var highest uint64
	for i, m := range v.members {
		if w := weight(m.Name, queue); i == 0 || w > highest {
			home, highest = m, w
		}
	}
	return home, len(v.members) > 0
}

// Mandate reports whether the member self may fence the journal of the queue:
// v makes it the home and the last of its beats that v has read was begun to be
// written at sent, at most [MandateAge] before now. The age counts from the
// writing, not the reading: a process that was stopped finds its beats of
// before the stop in its buffers, and what came behind them not yet.
// Both times must be of the process's monotonic clock.
func (v *View) Mandate(self ID, queue string, sent, now time.Time) bool {
	home, ok := v.Home(queue)
	return ok && home.ID == self && home.Last > home.Joined && now.Sub(sent) <= MandateAge
}

// weight hashes the name with its length before it, so that no two pairs of
// name and queue are the same bytes.
func weight(name, queue string) uint64 {
	b := binary.AppendUvarint(make([]byte, 0, 256), uint64(len(name)))
	b = append(append(b, name...), queue...)
	sum := sha256.Sum256(b)
	return binary.BigEndian.Uint64(sum[:])
}
