package cluster_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// If the token expires or lacks permissions, clients get a retryable error and nothing is lost.
// The gateway recovers by itself once the token is valid.
func TestCredentialsThatEnd(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]topicd.Fault{
		"token expired":     {Err: status.Error(codes.Unauthenticated, "Access denied: token has expired")},
		"permission denied": {Err: status.Error(codes.PermissionDenied, "Access denied")},
		"other user":        {Status: Ydb.StatusIds_UNAUTHORIZED},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log := new(testcheck.Log)
			p := teststack.Options{
				Log:     log,
				Gateway: func(o *gateway.Options) { o.RequestTimeout = 200 * time.Millisecond },
				Catalog: func(o *catalog.Options) { o.RefreshInterval = 20 * time.Millisecond },
			}
			teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
				var urls []string
				for _, q := range []string{"orders", "orders.fifo"} {
					attributes := object{"VisibilityTimeout": "0"}
					if q == "orders.fifo" {
						attributes["FifoQueue"], attributes["ContentBasedDeduplication"] = "true", "true"
					}
					urls = append(urls, s.CreateQueue(q, attributes))
				}
				message := func(u, body string) object {
					m := object{"QueueUrl": u, "MessageBody": body}
					if u == urls[1] {
						m["MessageGroupId"] = "g"
					}
					return m
				}
				for _, u := range urls {
					s.Call("SendMessage", message(u, "deleted"))
					s.Call("DeleteMessage", object{"QueueUrl": u, "ReceiptHandle": s.Receive(u, object{"VisibilityTimeout": 60})[0]["ReceiptHandle"]})
					s.Call("SendMessage", message(u, "a"))
				}
				denial := "Access denied"
				if fault.Status != 0 {
					denial = fault.Status.String()
				}
				restore := s.Control.Intercept(func(p topicd.Passing) topicd.Fault {
					if p.Direction == topicd.FromClient {
						return fault
					}
					return topicd.Fault{}
				})
				defer restore()
				for _, topic := range []string{"orders", "orders.fifo", "sqsgate/catalog"} {
					s.Control.KillSessions(topic)
				}
				for _, r := range []struct {
					action string
					params object
				}{
					{"SendMessage", message(urls[0], "b")},
					{"SendMessage", message(urls[1], "b")},
					{"ReceiveMessage", object{"QueueUrl": urls[0]}},
					{"ReceiveMessage", object{"QueueUrl": urls[1]}},
					{"SetQueueAttributes", object{"QueueUrl": urls[0], "Attributes": object{"DelaySeconds": "1"}}},
					{"CreateQueue", object{"QueueName": "new"}},
					{"DeleteQueue", object{"QueueUrl": urls[0]}},
				} {
					got, err := s.Do(t.Context(), s.Request(r.action, r.params))
					testcheck.Must(t, err)
					if got.Status != http.StatusServiceUnavailable {
						t.Errorf("%s is answered %d %s", r.action, got.Status, got.Body)
					}
				}
				testcheck.Sleep(500 * time.Millisecond) // every operation is retried meanwhile
				restore()
				for _, topic := range []string{"/local/orders", "/local/orders.fifo", "/local/sqsgate/catalog"} {
					lines := log.Lines("topic="+topic+" ", denial)
					if len(lines) == 0 || len(distinctEvents(lines)) < len(lines) {
						t.Errorf("%d lines say why %s is not served, want each failure once:\n%s", len(lines), topic, strings.Join(lines, "\n"))
					}
				}
				testcheck.Eventually(t, 10*time.Second, "the catalogue is followed", func() bool { return s.Catalog.Ready() == nil })
				for _, u := range urls {
					var got []object
					testcheck.Eventually(t, 10*time.Second, "the messages come back", func() bool {
						r, err := s.Do(t.Context(), s.Request("ReceiveMessage", object{"QueueUrl": u}))
						testcheck.Must(t, err)
						if r.Status == http.StatusOK {
							got = append(got, s.Receive(u, object{"MaxNumberOfMessages": 1})...)
						}
						return len(got) > 0
					})
					if got[0]["Body"] != "a" {
						t.Errorf("received %v", got)
					}
					s.Call("SendMessage", message(u, "c"))
				}
				testcheck.Eventually(t, 10*time.Second, "a queue is made", func() bool {
					r, err := s.Do(t.Context(), s.Request("CreateQueue", object{"QueueName": "new"}))
					testcheck.Must(t, err)
					return r.Status == http.StatusOK
				})
			})
		})
	}
}

// distinctEvents returns the log lines without their times and attempt numbers.
func distinctEvents(lines []string) map[string]bool {
	events := make(map[string]bool)
	for _, line := range lines {
		_, event, _ := strings.Cut(line, " level=")
		event, _, _ = strings.Cut(event, " attempt=")
		events[event] = true
	}
	return events
}
