package gateway_test

import "time"

// disturbMembership injects a fault of the coordination node: a session expires, the tablet
// restarts, or all session streams go silent.
func (w *simulation) disturbMembership() {
	const node = "/local/sqsgate/members"
	switch w.faults.IntN(3) {
	case 0:
		sessions, err := w.control.CoordinationSessions(node)
		if err != nil || len(sessions) == 0 {
			return // the tablet is restarting, or all gateways are cut off
		}
		session := sessions[w.faults.IntN(len(sessions))]
		w.h.note("the session of %s expires: %v", session.GetDescription(), w.control.ExpireCoordinationSession(node, session.GetSessionId()))
	case 1:
		away := min(time.Duration(w.faults.IntN(15000))*time.Millisecond, time.Until(w.until))
		w.h.note("the coordination tablet restarts for %v: %v", away, w.control.RestartCoordinationNode(node, away))
		rest(w.t.Context(), away) // no gateway can join meanwhile
	case 2:
		w.h.note("%d coordination streams go silent", w.control.Silence("Session", node))
	}
}
