package access_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/sns"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestEachActionNeedsEachPartOfItsSignature(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.WithPolicies(t, "off"), func(t *testing.T, s *teststack.Stack) {
		check := func(action, own, other string, request func() *http.Request) {
			for reason, r := range map[string]*http.Request{
				"missing Authentication Token": request(),
				"security token":               s.Sign(own, "UNKNOWN", request()),
				"does not match":               as(s, "ADMIN", request(), time.Now()), // It signs with another secret.
				"scoped to correct service":    s.Sign(other, "ADMIN", request()),
			} {
				r.RequestURI = "" // A client rejects it.
				got, err := s.Do(t.Context(), r)
				testcheck.Must(t, err)
				if got.Status != http.StatusForbidden || !strings.Contains(string(got.Body), reason) {
					t.Errorf("%s: %d %s, want 403 with %q", action, got.Status, got.Body, reason)
				}
			}
		}

		for _, action := range s.Server.Actions() {
			check(action, "sqs", "sns", func() *http.Request { return s.Request(action, object{}) })
			check(action, "sqs", "sns", func() *http.Request { return s.SNSRequest(action, "Version", "2012-11-05") })
		}
		for _, action := range append(sns.Actions(), "sns:PublishBatch") {
			check(action, "sns", "sqs", func() *http.Request { return s.SNSRequest(strings.TrimPrefix(action, sns.ActionPrefix)) })
		}
	})
}

func TestRequestNeedsItsRightOnEachQueue(t *testing.T) {
	t.Parallel()
	sources := []string{"a", "b", "c"}
	sharing := []string{"orders@a", "orders@b", "orders@c"}

	for name, tt := range map[string]struct {
		action string
		params object
		queues []string
	}{
		"move to the sources":    {"StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead"}, append([]string{"dead"}, sources...)},
		"move to a destination":  {"StartMessageMoveTask", object{"SourceArn": teststack.QueueARNPrefix + "dead", "DestinationArn": teststack.QueueARNPrefix + "b"}, []string{"dead", "b"}},
		"redrive policy":         {"SetQueueAttributes", teststack.SetAttributesParams("a", teststack.RedriveTo("b")), []string{"a", "b"}},
		"send to a shared topic": {"SendMessage", teststack.SendParams("orders@b"), sharing},
	} {
		t.Run(name, func(t *testing.T) {
			keys := []sigv4.Key{{AccessKeyID: "ALL", Queues: tt.queues}}
			keyWithout := func(queue string) string { return "no-" + strings.ReplaceAll(queue, "@", "-") }
			for i, queue := range tt.queues {
				keys = append(keys, sigv4.Key{AccessKeyID: keyWithout(queue), Queues: slices.Concat(tt.queues[:i], tt.queues[i+1:])})
			}

			teststack.Run(t, teststack.WithKeys(t, "enforce", keys...), func(_ *testing.T, s *teststack.Stack) {
				s.CreateYDBTopic("/local/orders", 1, "a", "b", "c")
				s.StoreQueue("dead")
				for _, source := range sources {
					s.WantAs("ADMIN", "CreateQueue", queueWith(source, teststack.RedriveTo("dead")), "200")
				}

				for _, queue := range tt.queues {
					s.WantAs(keyWithout(queue), tt.action, tt.params, "403 AccessDenied")
				}

				// The consumers of orders become queues here.
				for _, queue := range tt.queues {
					s.StoreQueue(queue, teststack.Statement("Deny", teststack.AnyPrincipal, "sqs:*"))
					s.WantAs("ADMIN", tt.action, tt.params, "403 explicit deny")

					s.StoreQueue(queue, teststack.Statement("Deny", teststack.GuestPrincipal, "sqs:*"))
					s.WantAs(keyWithout(queue), tt.action, tt.params, "403 AccessDenied")
				}
				s.WantAs("ALL", tt.action, tt.params, "200")
			})
		})
	}
}
