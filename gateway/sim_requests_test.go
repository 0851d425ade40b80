package gateway_test

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"time"

	"sqsgate/internal/testcheck"
)

// call sends a request to a random gateway. It returns nil if there is no valid response.
func (w *simulation) call(ctx context.Context, rnd *rand.Rand, a *ask, action string, params object) object {
	m, over := w.pick(rnd)
	defer over()
	body := w.exchangeAt(ctx, m, a, action, m.request(action, params))
	if a.verdict != done {
		return nil
	}
	response := object{}
	if len(body) > 0 {
		testcheck.Must(w.t, json.Unmarshal(body, &response))
	}
	return response
}

// sqsAt sends a request that only the notes of the history record.
func (w *simulation) sqsAt(m *fleetMember, action string, params object) verdict {
	var a ask
	body := w.exchangeAt(context.Background(), m, &a, action, m.request(action, params))
	w.h.note("%s %v at %s: %s %.200s", action, params, m.name, a.verdict, body)
	return a.verdict
}

// snsAt is sqsAt for the SNS API. It also returns the response's body.
func (w *simulation) snsAt(m *fleetMember, action string, params ...string) (verdict, []byte) {
	var a ask
	body := w.exchangeAt(context.Background(), m, &a, action, m.clientSNS(action, params...))
	w.h.note("%s %v at %s: %s", action, params, m.name, a.verdict)
	return a.verdict, body
}

// clientSNS is snsRequest for an http.Client.
func (m *fleetMember) clientSNS(action string, params ...string) *http.Request {
	r := m.snsRequest(action, params...)
	r.RequestURI = ""
	return r
}

// sendOnce sends a message to a standard queue, and reports whether it was acknowledged.
func (w *simulation) sendOnce(at *fleetMember, q simulated, body string) bool {
	m := &message{queue: q.name, body: body}
	w.h.expect(m)
	w.exchangeAt(context.Background(), at, &m.send, "SendMessage", at.request("SendMessage", object{"QueueUrl": q.url, "MessageBody": body}))
	return m.send.verdict == done
}

// exchangeAt sends a request to a gateway, records its verdict in a, and returns the response's body.
func (w *simulation) exchangeAt(ctx context.Context, m *fleetMember, a *ask, action string, request *http.Request) []byte {
	w.h.begin(a, m.name)
	ctx, cancel := context.WithTimeout(ctx, 40*time.Second)
	defer cancel()
	got, err := m.send(ctx, request)
	v := unknown
	switch {
	case err == nil && got.status == http.StatusOK:
		v = done
	case err == nil && got.status < 500:
		v = rejected
	case ctx.Err() == nil:
		w.mu.Lock()
		w.failed++
		w.mu.Unlock()
		w.h.note("%s at %s: %d %.300s, %v", action, m.name, got.status, got.body, err)
	}
	w.h.end(a, v)
	return got.body
}
