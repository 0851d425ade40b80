package simulation_test

import (
	"time"

	"sqsgate/internal/testing/teststack"
)

// membershipFaults affect the coordination node: a session expires, the tablet restarts, or all session
// streams go silent.
func (w *simulation) membershipFaults() []simFault {
	const node = teststack.StateRoot + "/members"
	return []simFault{
		{"expire a coordination session", func(hit func(int)) {
			sessions, err := w.control.CoordinationSessions(node)
			if err != nil || len(sessions) == 0 {
				return // all gateways are cut off
			}
			session := sessions[w.faults.IntN(len(sessions))]
			if w.control.ExpireCoordinationSession(node, session.GetSessionId()) == nil {
				w.h.note("the session of %s expires", session.GetDescription())
				hit(1)
			}
		}},
		{"restart the coordination tablet", func(hit func(int)) {
			sessions, _ := w.control.CoordinationSessions(node) // an error is no hit
			away := time.Duration(w.faults.IntN(15000)) * time.Millisecond
			w.h.note("the tablet is away for %v", away)
			if w.control.RestartCoordinationNode(node, away) == nil {
				hit(len(sessions))
			}
			teststack.Sleep(w.T.Context(), away) // no gateway can join meanwhile
		}},
		{"Silence Session", func(hit func(int)) { hit(w.control.Silence("Session", node)) }},
	}
}
