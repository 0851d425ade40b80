package lease

// smallShare defines a small message: at most MaxBytes/smallShare. Its size is not stored and is
// taken to be that limit, so ten small messages always fit in a response.
const smallShare = 64

// Small returns the largest message size that the machine does not track individually.
func Small(maxBytes int64) int64 { return maxBytes / smallShare }

// sizes enforces the size limit of a response. It stores only the sizes of large messages.
type sizes struct {
	large map[int64]large // by offset; of the messages that are loaded or that the snapshot has recorded
	given int64           // size limit of the current response
	room  int64           // bytes left in the current response
	full  bool            // a message did not fit into the current response
	// reconfigured means that the Config has changed since releaseOversized last ran.
	reconfigured bool
}

type large struct {
	bytes     int64
	immovable bool
}

// note stores the size of a loaded message if the message is large.
func (s *sizes) note(msg Message, maxBytes int64) {
	if maxBytes > 0 && msg.Size > Small(maxBytes) {
		s.large[msg.Offset] = large{bytes: msg.Size, immovable: msg.Immovable}
	}
}

func (s *sizes) isLarge(offset int64) bool {
	_, ok := s.large[offset]
	return ok
}

func (s *sizes) drop(offset int64) {
	if len(s.large) > 0 {
		delete(s.large, offset)
	}
}

// begin starts a response with the given room in bytes. maxBytes is the default and the maximum.
func (s *sizes) begin(room, maxBytes int64) {
	if room <= 0 || room > maxBytes {
		room = maxBytes
	}
	s.given = room
	s.room = room
	s.full = false
}

// fits reports whether the next message fits in the response, and reserves its space. For a message
// that fits in no response, see setOversizedAside.
func (m *Machine) fits(ref uint32) bool {
	maxBytes := m.cfg.MaxBytes
	if maxBytes <= 0 {
		return true
	}
	s := &m.sizes
	offset := m.window.offset(ref)
	known, isLarge := s.large[offset]
	size := Small(maxBytes)
	if isLarge {
		size = known.bytes
	}
	switch {
	case size > maxBytes:
		m.setOversizedAside(ref, offset, known)
		return false
	case size > s.room:
		s.full = true
		return false
	}
	s.room -= size
	return true
}
