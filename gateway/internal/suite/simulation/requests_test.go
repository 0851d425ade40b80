package simulation_test

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"sqsgate/gateway/api"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// call sends a request to a random gateway. It returns nil if there is no valid response.
func (w *simulation) call(ctx context.Context, rnd *rand.Rand, a *ask, action string, params object) object {
	m, over := w.pick(rnd)
	defer over()
	return w.callAt(ctx, m, a, action, params)
}

// callAt sends an SQS request to the gateway m, and returns the decoded response, or nil after a failure.
func (w *simulation) callAt(ctx context.Context, m *teststack.FleetMember, a *ask, action string, params object) object {
	body := w.exchangeAt(ctx, m, a, action, m.Request(action, params))
	if a.verdict != done {
		return nil
	}
	response := object{}
	if len(body) > 0 {
		testcheck.Must(w.T, json.Unmarshal(body, &response))
	}
	return response
}

// sqsAt sends a request that only the notes of the history record.
func (w *simulation) sqsAt(m *teststack.FleetMember, action string, params object) verdict {
	var a ask
	body := w.exchangeAt(context.Background(), m, &a, action, m.Request(action, params))
	w.h.note("%s %v at %s: %s %.200s", action, params, m.Name, a.verdict, body)
	return a.verdict
}

// snsAt sends an SNS request that only the notes of the history record. It also returns the response's body.
func (w *simulation) snsAt(m *teststack.FleetMember, action string, params ...string) (verdict, []byte) {
	var a ask
	body := w.exchangeAt(context.Background(), m, &a, action, m.SNSRequest(action, params...))
	w.h.note("%s %v at %s: %s", action, params, m.Name, a.verdict)
	return a.verdict, body
}

// sendOnce sends a message to a standard queue, and reports whether it was acknowledged.
func (w *simulation) sendOnce(at *teststack.FleetMember, q simulated, body string) bool {
	m := &message{queue: q.name, body: body}
	w.h.expect(m)
	w.exchangeAt(context.Background(), at, &m.send, "SendMessage", at.Request("SendMessage", object{"QueueUrl": q.url, "MessageBody": body}))
	return m.send.verdict == done
}

// simHang is longer than any request may take: the longest wait, the request timeout, and the return of messages.
const simHang = 36 * time.Second

// exchangeAt sends a request to a gateway, records its verdict in a, and returns the response's body.
func (w *simulation) exchangeAt(ctx context.Context, m *teststack.FleetMember, a *ask, action string, request *http.Request) []byte {
	w.h.begin(a, m.Name)
	w.h.mu.Lock()
	a.process = m
	w.h.mu.Unlock()
	limited, cancel := context.WithTimeout(ctx, simHang)
	defer cancel()
	got, err := m.Do(limited, request)
	v := unknown
	switch {
	case err == nil && got.Status == http.StatusOK:
		v = done
	case err == nil && got.Status < 500:
		v = rejected
	}
	w.h.end(a, v)
	clientLeft := v == unknown && ctx.Err() != nil
	code, _, _ := strings.Cut(got.Header.Get("X-Amzn-Query-Error"), ";")
	repeatsTask := action == "StartMessageMoveTask" && strings.Contains(string(got.Body), api.ErrTaskActive.Message)
	missing := code == "AWS.SimpleQueueService.NonExistentQueue"
	repeatsDeletion := missing && action == "DeleteQueue"
	followsDrop := time.Since(time.UnixMilli(w.lastDrop.Load())) < simHang
	switch {
	case a.to.at.Sub(a.from.at) >= simHang:
		w.fail("%s at %s hangs", action, m.Name)
	case v == done, mayTakeEffect.covers(clientLeft), v == rejected && isExpected(action, code, got.Body):
	case w.overloaded && code == "RequestThrottled":
	case forgottenHandles.covers(followsDrop && code == "ReceiptHandleIsInvalid"):
	case w.graceful:
		w.fail("%s at %s has failed, though gateways only left and came: %d %.300s, %v", action, m.Name, got.Status, got.Body, err)
	case mayTakeEffect.covers(v == unknown || repeatsTask || repeatsDeletion):
		w.h.note("%s at %s: %d %.300s, %v", action, m.Name, got.Status, got.Body, err)
	default:
		w.fail("%s at %s was rejected: %d %.300s", action, m.Name, got.Status, got.Body)
	}
	return got.Body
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
		w.T.Errorf(format+"%s", append(args, w.h.lockedStory())...)
	}
}
