package gateway_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/gateway/sigv4"
	"sqsgate/gateway/sns"
	"sqsgate/internal/testcheck"
)

func TestEachActionNeedsEachPartOfItsSignature(t *testing.T) {
	t.Parallel()
	inBubble(t, withPolicies(t, "off"), func(t *testing.T, s *stack) {
		check := func(action, own, other string, request func() *http.Request) {
			for reason, r := range map[string]*http.Request{
				"missing Authentication Token": request(),
				"security token":               s.signedFor(own, "UNKNOWN", request()),
				"does not match":               s.as("ADMIN", request(), time.Now()), // It signs with another secret.
				"scoped to correct service":    s.signedFor(other, "ADMIN", request()),
			} {
				r.RequestURI = "" // A client rejects it.
				got, err := s.send(t.Context(), r)
				testcheck.Must(t, err)
				if got.status != http.StatusForbidden || !strings.Contains(string(got.body), reason) {
					t.Errorf("%s: %d %s, want 403 with %q", action, got.status, got.body, reason)
				}
			}
		}

		for _, action := range s.server.Actions() {
			check(action, "sqs", "sns", func() *http.Request { return s.request(action, object{}) })
			check(action, "sqs", "sns", func() *http.Request { return s.snsRequest(action, "Version", "2012-11-05") })
		}
		for _, action := range append(sns.Actions(), "sns:PublishBatch") {
			check(action, "sns", "sqs", func() *http.Request { return s.snsRequest(strings.TrimPrefix(action, sns.ActionPrefix)) })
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
		"move to the sources":    {"StartMessageMoveTask", object{"SourceArn": queuePrefix + "dead"}, append([]string{"dead"}, sources...)},
		"move to a destination":  {"StartMessageMoveTask", object{"SourceArn": queuePrefix + "dead", "DestinationArn": queuePrefix + "b"}, []string{"dead", "b"}},
		"redrive policy":         {"SetQueueAttributes", changeOf("a", redriveTo("b")), []string{"a", "b"}},
		"send to a shared topic": {"SendMessage", sendTo("orders@b"), sharing},
	} {
		t.Run(name, func(t *testing.T) {
			keys := []sigv4.Key{{AccessKeyID: "ALL", Queues: tt.queues}}
			keyWithout := func(queue string) string { return "no-" + strings.ReplaceAll(queue, "@", "-") }
			for i, queue := range tt.queues {
				keys = append(keys, sigv4.Key{AccessKeyID: keyWithout(queue), Queues: slices.Concat(tt.queues[:i], tt.queues[i+1:])})
			}

			inBubble(t, withKeys(t, "enforce", keys...), func(_ *testing.T, s *stack) {
				s.makeTopic(ordersTopic, 1, "a", "b", "c")
				s.store("dead")
				for _, source := range sources {
					s.wantAs("ADMIN", "CreateQueue", queueWith(source, redriveTo("dead")), "200")
				}

				for _, queue := range tt.queues {
					s.wantAs(keyWithout(queue), tt.action, tt.params, "403 AccessDenied")
				}

				// The consumers of orders become queues here.
				for _, queue := range tt.queues {
					s.store(queue, statementOf("Deny", anyone, "sqs:*"))
					s.wantAs("ADMIN", tt.action, tt.params, "403 explicit deny")

					s.store(queue, statementOf("Deny", guest, "sqs:*"))
					s.wantAs(keyWithout(queue), tt.action, tt.params, "403 AccessDenied")
				}
				s.wantAs("ALL", tt.action, tt.params, "200")
			})
		})
	}
}

func TestBacklogInEachPartitionOfEachSourceKeepsThePeriod(t *testing.T) {
	t.Parallel()
	inBubble(t, parts{log: new(testcheck.Log)}, func(_ *testing.T, s *stack) {
		const partitions = 2
		queues := []string{"dead", "a", "b"}
		for _, name := range queues {
			s.makeTopic("/local/"+name, partitions, defaultConsumer)
		}
		s.mustDeclare(declaredQueue("dead", settings{retentionPeriod: "3600"}))
		for _, source := range queues[1:] {
			s.mustDeclare(declaredQueue(source, settings{"RedrivePolicy": declaredRedrive("dead")}))
		}

		shorter := declaredQueue("dead", settings{retentionPeriod: "60"})
		for _, name := range queues {
			for partition := range int64(partitions) {
				s.write("/local/"+name, partition, fmt.Sprint("shop-", partition), rawRecord("old"))
				testcheck.Elapse(10 * time.Second)

				s.mustDeclare(shorter)
				s.wantAttribute("dead", retentionPeriod, "3600")
				s.wantBodies(name, "old")
			}
		}

		s.mustDeclare(shorter)
		s.wantAttribute("dead", retentionPeriod, "60")
	})
}
