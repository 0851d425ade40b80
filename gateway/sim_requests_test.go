package gateway_test

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/internal/testcheck"
)

// call sends a request to a random gateway. It returns nil if there is no valid response.
func (w *simulation) call(ctx context.Context, rnd *rand.Rand, a *ask, action string, params object) object {
	m, over := w.pick(rnd)
	defer over()
	return w.callAt(ctx, m, a, action, params)
}

// callAt sends an SQS request to the gateway m, and returns the decoded response, or nil after a failure.
func (w *simulation) callAt(ctx context.Context, m *fleetMember, a *ask, action string, params object) object {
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

// snsAt sends an SNS request that only the notes of the history record. It also returns the response's body.
func (w *simulation) snsAt(m *fleetMember, action string, params ...string) (verdict, []byte) {
	var a ask
	body := w.exchangeAt(context.Background(), m, &a, action, m.clientSNS(action, params...))
	w.h.note("%s %v at %s: %s", action, params, m.name, a.verdict)
	return a.verdict, body
}

// clientSNS returns an SNS request that an http.Client can send.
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

// simHang is longer than any request may take: the longest wait, the request timeout, and the return of messages.
const simHang = 36 * time.Second

// exchangeAt sends a request to a gateway, records its verdict in a, and returns the response's body.
func (w *simulation) exchangeAt(ctx context.Context, m *fleetMember, a *ask, action string, request *http.Request) []byte {
	w.h.begin(a, m.name)
	w.h.mu.Lock()
	a.process = m
	w.h.mu.Unlock()
	limited, cancel := context.WithTimeout(ctx, simHang)
	defer cancel()
	got, err := m.send(limited, request)
	v := unknown
	switch {
	case err == nil && got.status == http.StatusOK:
		v = done
	case err == nil && got.status < 500:
		v = rejected
	}
	w.h.end(a, v)
	clientLeft := v == unknown && ctx.Err() != nil
	code, _, _ := strings.Cut(got.header.Get("X-Amzn-Query-Error"), ";")
	repeatsTask := action == "StartMessageMoveTask" && strings.Contains(string(got.body), api.ErrTaskActive.Message)
	missing := code == "AWS.SimpleQueueService.NonExistentQueue"
	repeatsDeletion := missing && action == "DeleteQueue"
	followsDrop := time.Since(time.UnixMilli(w.lastDrop.Load())) < simHang
	switch {
	case a.to.at.Sub(a.from.at) >= simHang:
		w.fail("%s at %s hangs", action, m.name)
	case v == done, mayTakeEffect.covers(clientLeft), v == rejected && isExpected(action, code, got.body):
	case w.overloaded && code == "RequestThrottled":
	case forgottenHandles.covers(followsDrop && code == "ReceiptHandleIsInvalid"):
	case w.graceful:
		w.fail("%s at %s has failed, though gateways only left and came: %d %.300s, %v", action, m.name, got.status, got.body, err)
	case mayTakeEffect.covers(v == unknown || repeatsTask || repeatsDeletion):
		w.h.note("%s at %s: %d %.300s, %v", action, m.name, got.status, got.body, err)
	default:
		w.fail("%s at %s was rejected: %d %.300s", action, m.name, got.status, got.body)
	}
	return got.body
}

// isExpected reports whether a rejection is one that the clients provoke. Their own checks decide if it was right.
func isExpected(action, code string, body []byte) bool {
	switch action {
	case "DeleteMessage", "ChangeMessageVisibility":
		return slices.Contains([]string{"InvalidParameterValue", "AWS.SimpleQueueService.MessageNotInflight"}, code)
	case "PurgeQueue":
		return code == "AWS.SimpleQueueService.PurgeQueueInProgress"
	case "CreateQueue":
		return strings.Contains(string(body), "Upgrade all gateways")
	}
	return false
}

// fail reports the first few failed requests, because one cause may have many.
func (w *simulation) fail(format string, args ...any) {
	const maxReported = 5
	if w.failed.Add(1) <= maxReported {
		w.t.Errorf(format+"%s", append(args, w.h.lockedStory())...)
	}
}
