package coordination

import (
	"bytes"
	"crypto/subtle"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Coordination"
)

type session struct {
	id          uint64
	timeout     time.Duration
	key         []byte // an attach must present it, unless it is empty
	description string

	stream  Stream
	seqNo   uint64 // of the last attach
	expiry  deadline
	holds   map[string]*hold      // by the name of the semaphore
	watched map[string]*semaphore // by name
}

func (s *session) size() int { return overhead + len(s.description) }

// Start creates a session for the stream, or attaches the stream to the session that the request names. A stream
// that was attached to it before ends with BAD_SESSION.
func (n *Node) Start(now time.Time, from Stream, req *Ydb_Coordination.SessionRequest_SessionStart) {
	s := n.sessions[req.GetSessionId()]
	if st := n.checkStart(now, s, req); !st.ok() {
		n.send(from, failure(st))
		return
	}
	timeout := millis(req.GetTimeoutMillis())
	modified := s == nil || s.timeout != timeout || s.description != req.GetDescription()
	if s == nil {
		n.lastSession++
		n.storeCounters()
		s = n.addSession(n.lastSession, bytes.Clone(req.GetProtectionKey()))
	}
	if modified {
		n.configure(s, timeout, req.GetDescription())
		n.storeSession(s)
	}
	n.disconnect(s, status{Ydb.StatusIds_BAD_SESSION, "another stream has attached to the session"})
	n.deadlines.clear(&s.expiry)
	s.stream = from
	s.seqNo = req.GetSeqNo()
	n.attached[from] = s
	n.send(from, started(s.id))
}

// checkStart checks a request for the session s, which is nil if it does not exist (tx_session_attach.cpp).
func (n *Node) checkStart(now time.Time, s *session, req *Ydb_Coordination.SessionRequest_SessionStart) status {
	growth := overhead + len(req.GetDescription())
	if s != nil {
		growth -= s.size()
	}
	switch {
	case n.dropped:
		return status{Ydb.StatusIds_NOT_FOUND, "the coordination node does not exist"}
	case now.Before(n.availableAt):
		return errRestarting()
	case req.GetTimeoutMillis() > uint64(maxSessionTimeout.Milliseconds()):
		return badRequest("the session timeout is longer than %v", maxSessionTimeout)
	case len(req.GetDescription()) > maxDescription:
		return badRequest("the description is longer than %d bytes", maxDescription)
	case len(req.GetProtectionKey()) > maxProtectionKey:
		return badRequest("the protection key is longer than %d bytes", maxProtectionKey)
	case s == nil && req.GetSessionId() != 0:
		return errExpired()
	case s == nil && len(n.sessions) >= maxSessions:
		return preconditionFailed("the node has %d sessions, which is the limit", maxSessions)
	case s != nil && req.GetSeqNo() < s.seqNo:
		return status{Ydb.StatusIds_BAD_SESSION, "the sequence number is lower than that of an earlier attach"}
	case s != nil && len(s.key) > 0 && subtle.ConstantTimeCompare(s.key, req.GetProtectionKey()) != 1:
		return status{Ydb.StatusIds_BAD_SESSION, "the protection key does not match"}
	case !n.fits(growth):
		return n.errFull()
	default:
		return success()
	}
}

func (n *Node) addSession(id uint64, key []byte) *session {
	s := &session{id: id, key: key, holds: make(map[string]*hold), watched: make(map[string]*semaphore)}
	s.expiry.session = s
	n.sessions[id] = s
	n.charge(s.size())
	return s
}

func (n *Node) configure(s *session, timeout time.Duration, description string) {
	n.charge(len(description) - len(s.description))
	s.timeout = timeout
	s.description = description
}

// Detach reports that a stream has ended. The timeout of its session starts now.
func (n *Node) Detach(now time.Time, from Stream) {
	if s := n.attached[from]; s != nil {
		n.detach(s)
		n.deadlines.set(&s.expiry, now.Add(s.timeout))
	}
}

// Expire ends a session as if its timeout had passed, and reports whether it existed.
func (n *Node) Expire(id uint64) bool {
	s := n.sessions[id]
	if s == nil {
		return false
	}
	n.disconnect(s, errExpired())
	n.destroy(s)
	return true
}

// Strand ends a session's stream without starting its timeout, and reports whether the session exists. YDB does
// that when it destroys a proxy (proxy_actor.cpp). The session stays until a stream attaches to it or the tablet restarts.
func (n *Node) Strand(id uint64) bool {
	s := n.sessions[id]
	if s == nil {
		return false
	}
	n.disconnect(s, status{Ydb.StatusIds_UNAVAILABLE, "the session's proxy has stopped"})
	n.deadlines.clear(&s.expiry)
	return true
}

// Sessions describes the sessions in the order of their creation.
func (n *Node) Sessions() []*Ydb_Coordination.SessionDescription {
	var out []*Ydb_Coordination.SessionDescription
	for _, s := range sorted(n.sessions) {
		out = append(out, &Ydb_Coordination.SessionDescription{
			SessionId: s.id, TimeoutMillis: uint64(s.timeout.Milliseconds()), Description: s.description, Attached: s.stream != 0,
		})
	}
	return out
}

// disconnect ends the session's stream, if it has one.
func (n *Node) disconnect(s *session, why status) {
	if s.stream != 0 {
		n.send(s.stream, failure(why))
		n.detach(s)
	}
}

// detach forgets what belongs to the session's stream. Waiters keep their places, but their results are not sent.
func (n *Node) detach(s *session) {
	delete(n.attached, s.stream)
	s.stream = 0
	for _, sem := range s.watched {
		n.unwatch(s, sem)
	}
	for _, h := range s.holds {
		h.pending = false
	}
}

func (n *Node) destroy(s *session) {
	n.detach(s)
	n.deadlines.clear(&s.expiry)
	for _, h := range sorted(s.holds) {
		n.remove(h)
	}
	delete(n.sessions, s.id)
	n.charge(-s.size())
	n.erase(sessionKey(s))
}

func millis(ms uint64) time.Duration { return time.Duration(ms) * time.Millisecond }
