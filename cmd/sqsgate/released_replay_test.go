package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/format"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// releasedReplay is a replay in expected.json. It was running when the release stopped.
type releasedReplay struct {
	ID, Queue, To string
	Bodies        []string // all that it must send, in order; the release has sent the first ones
}

// TestReleasedMoves opens moves that release 0.3 has begun: dead letters that their queues have not accepted, and a move
// task whose first copies are stored but not journaled. Only the old producer IDs reveal those copies as duplicates.
func TestReleasedMoves(t *testing.T) {
	testsize.Slow(t)
	dir, want := unpackRelease(t, "unfinished-moves")
	synctest.Test(t, func(t *testing.T) {
		testcheck.Sleep(time.Until(want.Written))
		g := startEmbedded(t, dir)
		for _, source := range []string{"jobs", "jobs.fifo"} { // A request loads the queue, which resumes its moves.
			if got := g.drain(source); len(got) > 0 {
				t.Errorf("%s delivered the dead letters %+v", source, got)
			}
		}
		testcheck.Sleep(2 * time.Minute)

		var tasks struct{ Results []struct{ Status string } }
		g.call("ListMessageMoveTasks", "", map[string]any{"SourceArn": "arn:aws:sqs:us-east-1:000000000000:parked"}, &tasks)
		if len(tasks.Results) != 1 || tasks.Results[0].Status != "COMPLETED" {
			t.Errorf("the move tasks are %+v, want a completed one", tasks.Results)
		}
		if got := g.process.catalog.RecordedLevel(); got != format.Latest {
			t.Errorf("the catalog has level %d after the task", got)
		}

		for name, q := range want.Queues {
			var sent, got []string
			for _, m := range q.inState("visible") {
				sent = append(sent, fmt.Sprint(m.Send["MessageBody"]))
			}
			for _, m := range g.drain(name) {
				got = append(got, m.Body)
			}
			if path.Ext(name) != ".fifo" {
				slices.Sort(sent)
				slices.Sort(got)
			}
			if diff := cmp.Diff(sent, got); diff != "" {
				t.Errorf("messages of %s (-want +got):\n%s", name, diff)
			}
		}
	})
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
		if got.Status != "COMPLETED" || got.To != want.To || int(got.Sent) != len(want.Bodies) || got.LastError != "" {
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
