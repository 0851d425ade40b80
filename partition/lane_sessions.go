package partition

import (
	"container/list"
	"sync"
	"time"
)

// laneSessions closes the idle sessions of all lanes of a pool: after the idle timeout, and in the
// order of their last use while too many are open. It never closes a session that is in use.
type laneSessions struct {
	limit       int
	idleTimeout time.Duration

	mu     sync.Mutex
	open   list.List   // of *sessionSlot, the least recently used first
	timer  *time.Timer // nil unless an expiry is scheduled
	closed bool
}

// sessionSlot holds the session of a lane. It is guarded by laneSessions.mu.
type sessionSlot struct {
	session *numberedSession // nil if the lane has none
	element *list.Element
	inUse   bool
	used    time.Time
}

// add registers a new session, which is in use.
func (s *laneSessions) add(slot *sessionSlot, session *numberedSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*slot = sessionSlot{session: session, element: s.open.PushBack(slot), inUse: true}
}

// take returns the slot's session, or nil. The session stays open until put.
func (s *laneSessions) take(slot *sessionSlot) *numberedSession {
	s.mu.Lock()
	defer s.mu.Unlock()
	slot.inUse = slot.session != nil
	return slot.session
}

// put ends the use of a session, and closes it unless keep is set.
func (s *laneSessions) put(slot *sessionSlot, keep bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !keep || s.closed {
		s.removeLocked(slot)
		return
	}
	slot.inUse = false
	slot.used = time.Now()
	s.open.MoveToBack(slot.element)
	if s.timer == nil || s.open.Len() > s.limit {
		s.trim()
	}
}

// remove closes the slot's session, if it has one.
func (s *laneSessions) remove(slot *sessionSlot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeLocked(slot)
}

func (s *laneSessions) removeLocked(slot *sessionSlot) {
	if slot.session != nil {
		slot.session.cancel()
		s.open.Remove(slot.element)
		*slot = sessionSlot{}
	}
}

// trim closes the idle sessions that are not to be kept, and schedules the next expiry.
func (s *laneSessions) trim() {
	for e := s.open.Front(); e != nil; {
		slot, _ := e.Value.(*sessionSlot)
		e = e.Next()
		if slot.inUse {
			continue
		}
		if left := s.idleTimeout - time.Since(slot.used); left > 0 && s.open.Len() <= s.limit && !s.closed {
			if s.timer == nil {
				s.timer = time.AfterFunc(left, s.expire)
			}
			return
		}
		s.removeLocked(slot)
	}
}

func (s *laneSessions) expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timer = nil
	s.trim()
}

// close closes the idle sessions now, and the others when they become idle.
func (s *laneSessions) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.timer != nil {
		s.timer.Stop()
	}
	s.trim()
}
