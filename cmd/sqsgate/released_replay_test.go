package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testcheck"
)

// releasedReplay is a replay in expected.json. It was running when the release stopped.
type releasedReplay struct {
	ID, Queue, To string
	Bodies        []string // all that it must send, in order; the release has sent the first ones
}

// checkReplays checks that the replays resume, and that each target gets every message once and in order.
func (g *embeddedGateway) checkReplays(replays []releasedReplay) {
	g.t.Helper()
	for _, want := range replays {
		if got := g.onlyReplay(want.Queue); got.ID != want.ID || !catalog.TaskStatus(got.Status).Active() {
			g.t.Errorf("%s has the replay %+v, want the running replay %s", want.Queue, got, want.ID)
		}
	}
	for _, want := range replays {
		got := g.awaitReplay(want.Queue)
		if got.Status != "COMPLETED" || got.To != want.To || int(got.Sent) != len(want.Bodies) || got.Trouble != "" {
			g.t.Errorf("%s has the replay %+v, want it completed with %d messages sent to %s", want.Queue, got, len(want.Bodies), want.To)
		}
		var bodies []string
		for _, m := range g.drain(want.To) {
			bodies = append(bodies, m.Body)
		}
		if diff := cmp.Diff(want.Bodies, bodies); diff != "" {
			g.t.Errorf("replayed messages in %s (-want +got):\n%s", want.To, diff)
		}
	}
}

// awaitReplay returns the replay of a queue when it has ended, or after two minutes.
func (g *embeddedGateway) awaitReplay(queue string) admin.Replay {
	g.t.Helper()
	deadline := time.Now().Add(2 * time.Minute)
	r := g.onlyReplay(queue)
	for catalog.TaskStatus(r.Status).Active() && time.Now().Before(deadline) {
		testcheck.Sleep(time.Second)
		r = g.onlyReplay(queue)
	}
	return r
}

func (g *embeddedGateway) onlyReplay(queue string) admin.Replay {
	g.t.Helper()
	request := httptest.NewRequestWithContext(g.t.Context(), http.MethodGet, "http://localhost/api/queues/"+queue+"/replays", nil)
	response := httptest.NewRecorder()
	g.process.adminServer.Handler.ServeHTTP(response, request)
	var list admin.ReplayList
	if err := json.Unmarshal(response.Body.Bytes(), &list); err != nil || len(list.Replays) != 1 {
		g.t.Fatalf("replays of %s: %d %s, want one replay", queue, response.Code, response.Body)
	}
	return list.Replays[0]
}
