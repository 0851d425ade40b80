package topicd

import "sync"

// streamState is the part that read, write and coordination sessions have in common.
type streamState struct {
	ending chan struct{} // closed by end
	wake   chan struct{} // holds a token when the handler may have work

	mu     sync.Mutex // also guards the fields that the session lists below its streamState
	ended  bool
	endErr error
}

// end ends the session with err, or without a status if err is nil. Only the first call has an effect.
func (s *streamState) end(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return
	}
	s.ended, s.endErr = true, err
	close(s.ending)
}

func (s *streamState) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}
