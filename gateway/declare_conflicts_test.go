package gateway_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/audit"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testcheck"
)

const conflictWarning = "conflicts with the stored state"

// declarations is what a configuration file declares.
type declarations struct {
	queues []gateway.Declaration
	topics []declared.Topic
}

func declaredQueue(name string, attributes settings) declarations {
	return declarations{queues: []gateway.Declaration{{Name: name, Attributes: attributes}}}
}

// declaredSubscription subscribes the queue q to a topic.
func declaredSubscription(topic string, attributes settings) declarations {
	d := declaredQueue("q", nil)
	d.topics = []declared.Topic{{Name: topic, Subscriptions: []declared.Subscription{{Queue: "q", Attributes: attributes}}}}
	return d
}

func declaredRedrive(target string) string {
	return `{"deadLetterTargetArn":"` + queuePrefix + target + `","maxReceiveCount":1}`
}

func (s *stack) tryDeclare(d declarations) error {
	return s.server.DeclareAll(s.t.Context(), d.queues, d.topics)
}

func (s *stack) mustDeclare(d declarations) {
	s.t.Helper()
	testcheck.Must(s.t, s.tryDeclare(d))
}

func (s *stack) review(d declarations, policies string) []string {
	return gateway.ReviewDeclarations(s.t.Context(), gateway.Options{Catalog: s.catalog, Policies: policies}, d.queues, d.topics)
}

// storedEntry returns the catalog's entry of a queue, SNS topic or subscription.
func (s *stack) storedEntry(name string) catalog.Queue {
	if q, _, ok := s.catalog.SNS().Look(name); ok {
		return q
	}
	q, _ := s.catalog.Look(name)
	return q
}

func (s *stack) wantAttribute(name, attribute, want string) {
	s.t.Helper()
	if got := s.storedEntry(name).Attributes[attribute]; got != want {
		s.t.Errorf("%s has the %s %q, want %q", name, attribute, got, want)
	}
}

// wantSkipped expects the review to predict one conflict, and the start to warn of it.
func (s *stack) wantSkipped(log *testcheck.Log, d declarations, skipped string) {
	s.t.Helper()
	if got := s.review(d, "off"); len(got) != 1 || !strings.Contains(got[0], skipped) {
		s.t.Errorf("the review warns of %q, want only %s", got, skipped)
	}

	s.mustDeclare(d)
	if got := log.Lines(conflictWarning); len(got) != 1 || !strings.Contains(got[0], skipped) {
		s.t.Errorf("the start warns of %q, want only %s", got, skipped)
	}
}

func TestDeclaredQueueSkipsOnlyItsConflict(t *testing.T) {
	t.Parallel()
	for attribute, c := range map[string]struct {
		declared string
		stored   object
	}{
		"YdbMaxActivePartitions": {"2", object{"YdbMinActivePartitions": "4", "YdbMaxActivePartitions": "4"}},
		"DeduplicationScope":     {"queue", object{"DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId"}},
		"YdbShards":              {"1", sharded("q.fifo", 2)},
		"YdbDefaultGroup":        {"single", object{}},
		"RedrivePolicy":          {declaredRedrive("dead.fifo"), object{}},
	} {
		log := new(testcheck.Log)
		inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
			s.create("dead.fifo", object{"FifoQueue": "true", "RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`})
			c.stored["FifoQueue"] = "true"
			s.create("q.fifo", c.stored)

			d := declaredQueue("q.fifo", settings{attribute: c.declared, "VisibilityTimeout": "7", "Policy": accessPolicy(grantToTopic("t"))})
			s.wantSkipped(log, d, attribute)
			s.wantAttribute("q.fifo", attribute, text(c.stored[attribute]))
			s.wantAttribute("q.fifo", "VisibilityTimeout", "7")
			if s.storedEntry("q.fifo").Attributes["Policy"] == "" {
				t.Errorf("the Policy was skipped with %s", attribute)
			}
		})
	}
}

func TestDeclaredPartitionsAreSkippedTogether(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(_ *testing.T, s *stack) {
		s.makeTopic("/local/q", 4)
		s.create("q", nil)

		d := declaredQueue("q", settings{"YdbMinActivePartitions": "2", "YdbMaxActivePartitions": "8"})
		s.wantSkipped(log, d, "YdbMaxActivePartitions,YdbMinActivePartitions")
		s.wantAttribute("q", "YdbMaxActivePartitions", "")
	})
}

func TestDeclaredQueueRejoinsATopicWithMorePartitions(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		s.create("q@other", object{"YdbMinActivePartitions": "4"})

		s.mustDeclare(declaredQueue("q", settings{"YdbMaxActivePartitions": "2", "DelaySeconds": "1"}))
		s.wantAttribute("q", "DelaySeconds", "1")
		if len(log.Lines(conflictWarning, "YdbMaxActivePartitions")) != 1 {
			t.Errorf("log: %q", log.Lines())
		}
	})
}

func fullTags() object {
	tags := object{}
	for i := range 50 {
		tags[fmt.Sprint("tag", i)] = "stored"
	}
	return tags
}

func TestDeclaredTagsThatDoNotFitAreSkipped(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		s.call("TagQueue", object{"QueueUrl": s.create("q", nil), "Tags": fullTags()})

		d := declaredQueue("q", nil)
		d.queues[0].Tags = settings{"tag0": "declared", "surplus": "declared"}
		s.wantSkipped(log, d, "surplus")
		if tags := s.storedEntry("q").Tags; len(tags) != 50 || tags["tag0"] != "declared" {
			t.Errorf("tags: %v", tags)
		}
	})
}

func TestDeclaredTopicSkipsOnlyItsConflict(t *testing.T) {
	t.Parallel()
	for attribute, value := range (settings{"FifoThroughputScope": "Topic", "YdbTopic": "q", "YdbDefaultGroup": "single", "YdbMaxActivePartitions": "2"}) {
		log := new(testcheck.Log)
		inBubble(t, parts{log: log}, func(_ *testing.T, s *stack) {
			s.sns("CreateTopic", newTopic("t.fifo", "FifoThroughputScope", "MessageGroup", "YdbMinActivePartitions", "4")...)
			name := entry.Topic("t.fifo")
			before := s.storedEntry(name).Attributes[attribute]

			policy := accessPolicy(statementOf("Deny", anyone, "sns:Publish"))
			s.wantSkipped(log, declarations{topics: []declared.Topic{{Name: "t.fifo", Attributes: settings{attribute: value, "Policy": policy}}}}, attribute)
			s.wantAttribute(name, attribute, before)
			s.wantAttribute(name, "Policy", policy)
		})
	}
}

func TestDeclaredSubscriptionSkipsOnlyItsConflict(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		s.sns("CreateTopic", newTopic("t")...)
		s.sns("Subscribe", newSubscription("t", "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"a":{"b":[1]}}`)...)
		name := entry.Subscription("t", "q")

		d := declaredSubscription("t", settings{"FilterPolicyScope": "MessageAttributes", "RawMessageDelivery": "true"})
		s.wantSkipped(log, d, "FilterPolicyScope")
		s.wantAttribute(name, "FilterPolicyScope", "MessageBody")
		s.wantAttribute(name, "RawMessageDelivery", "true")

		// Another subscription rules this dead-letter queue out.
		s.create("dead", nil)
		s.sns("Subscribe", newSubscription("t", "dead@other")...)
		s.mustDeclare(declaredSubscription("t", settings{"RedrivePolicy": deadLettersTo("dead")}))
		s.wantAttribute(name, "RedrivePolicy", "")

		s.call("DeleteQueue", object{"QueueUrl": "q"})
		s.mustDeclare(declarations{topics: d.topics})
		if len(log.Lines(conflictWarning, "RedrivePolicy")) != 1 || len(log.Lines("may not deliver", "does not exist")) != 1 {
			t.Errorf("log: %q", log.Lines())
		}
	})
}

func TestInvalidDeclarationFailsAlthoughItsQueueExists(t *testing.T) {
	t.Parallel()
	for want, d := range map[string]declarations{
		"Dead letter target does not exist": declaredQueue("q", settings{"RedrivePolicy": declaredRedrive("typo")}),
		`the queue "typo" does not exist`:   declaredSubscription("t", settings{"RedrivePolicy": deadLettersTo("typo")}),
		"partitions per queue":              declaredQueue("q", settings{"YdbMaxActivePartitions": "101"}),
		"exceeds YDB's limit":               declaredQueue("q", settings{"YdbPartitionWriteSpeedBytes": "1000000000"}),
		"RedriveAllowPolicy": {queues: []gateway.Declaration{
			{Name: "q", Attributes: settings{"RedrivePolicy": declaredRedrive("dead")}},
			{Name: "dead", Attributes: settings{"RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`}},
		}},
		"is below": {queues: []gateway.Declaration{
			{Name: "q", Attributes: settings{"YdbMinActivePartitions": "4"}},
			{Name: "q@other", Attributes: settings{"YdbMaxActivePartitions": "2"}},
		}},
	} {
		inBubble(t, parts{}, func(t *testing.T, s *stack) {
			s.mustDeclare(declaredSubscription("t", nil))

			err := s.tryDeclare(d)
			_, ofQueue := errors.AsType[*gateway.DeclarationError](err)
			_, ofTopic := errors.AsType[*declared.Error](err)
			if (!ofQueue && !ofTopic) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func TestDeclaredChangesAreLoggedAndAudited(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	records, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	log := new(testcheck.Log)
	s := assemble(t, func(o *gateway.Options) {
		o.Audit = records
		o.Logger = slog.New(slog.NewTextHandler(withoutRequests{log}, nil))
	})
	s.mustDeclare(declaredSubscription("t", settings{"RawMessageDelivery": "false"}))

	d := declaredSubscription("t", settings{"RawMessageDelivery": "true"})
	d.queues[0].Attributes = settings{"MessageRetentionPeriod": "60", "DelaySeconds": "0"}
	d.queues[0].Tags = settings{"team": "private"}
	d.topics[0].Attributes = settings{"DisplayName": "private"}
	s.mustDeclare(d)
	s.mustDeclare(d) // This changes nothing.

	testcheck.Must(t, records.Close())
	content, err := os.ReadFile(path)
	testcheck.Must(t, err)
	const success = `","outcome":"success","reason":"declaration",`
	changes := map[string]string{
		"queue=q attribute=MessageRetentionPeriod from=345600 to=60": "SetQueueAttributes" + success + `"resource":"q","detail":"MessageRetentionPeriod from 345600 to 60"`,
		"queue=q tags=team": "TagQueue" + success + `"resource":"q","detail":"team"`,
		`sns_topic=t attribute=DisplayName from="" to=private`:                "sns:SetTopicAttributes" + success + `"resource":"t","detail":"DisplayName"`,
		"sns_topic=t queue=q attribute=RawMessageDelivery from=false to=true": "sns:SetSubscriptionAttributes" + success + `"resource":"t","detail":"` + queuePrefix + `q RawMessageDelivery"`,
	}
	for line, record := range changes {
		if len(log.Lines(line)) != 1 || strings.Count(string(content), record) != 1 {
			t.Errorf("want %s in %q, and %s in %s", line, log.Lines(), record, content)
		}
	}
	if got := log.Lines("declaration changed"); len(got) != len(changes) {
		t.Errorf("log: %q", got)
	}
}

func TestDeclaredSubscriptionIsReportedIfItIsDenied(t *testing.T) {
	t.Parallel()
	allow := grantToTopic("t")
	deny := statementOf("Deny", service, "sqs:SendMessage")
	for name, c := range map[string]struct {
		own, ofPath string
		warnings    int
	}{
		"no policy":          {"", "", 1},
		"an Allow":           {accessPolicy(allow), "", 0},
		"another topic":      {accessPolicy(grantToTopic("other")), "", 1},
		"a Deny":             {accessPolicy(allow, deny), "", 1},
		"a Deny of the path": {accessPolicy(allow), accessPolicy(deny), 1},
	} {
		log := new(testcheck.Log)
		inBubble(t, parts{log: log, gateway: enforcePolicies}, func(t *testing.T, s *stack) {
			d := declarations{
				queues: []gateway.Declaration{{Name: "q", Attributes: settings{"Policy": c.ofPath}}, {Name: "q@a", Attributes: settings{"Policy": c.own}}},
				topics: []declared.Topic{{Name: "t", Subscriptions: []declared.Subscription{{Queue: "q@a"}}}},
			}
			s.mustDeclare(d)
			for source, got := range map[string][]string{
				"the start":             log.Lines("queue q@a to SNS topic t delivers nothing"),
				"the declared policies": gateway.ReviewDeclarations(t.Context(), gateway.Options{Policies: "enforce"}, d.queues, d.topics),
				"the stored policies":   s.review(declarations{queues: []gateway.Declaration{{Name: "q@a"}}, topics: d.topics}, "audit"),
			} {
				if len(got) != c.warnings {
					t.Errorf("%s, by %s: %q, want %d warnings", name, source, got, c.warnings)
				}
			}
			if got := s.review(d, "off"); len(got) > 0 {
				t.Errorf("%s, with policies off: %q", name, got)
			}

			s.sns("Publish", "TopicArn", topicPrefix+"t", "Message", "m")
			if got := s.messages(s.urlOf("q@a"), nil); len(got) != 1-c.warnings {
				t.Errorf("%s: %d deliveries, but %d warnings", name, len(got), c.warnings)
			}
		})
	}
}

func TestDeletedTopicIsDeclaredAgainOnMorePartitions(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	inBubble(t, parts{log: log}, func(t *testing.T, s *stack) {
		s.create("q", object{"YdbMinActivePartitions": "4"})
		s.mustDeclare(declarations{topics: []declared.Topic{{Name: "t", Attributes: settings{"YdbTopic": "q", "YdbMaxActivePartitions": "2"}}}})

		s.wantAttribute(entry.Topic("t"), "YdbTopic", "q")
		if len(log.Lines(conflictWarning, "YdbMaxActivePartitions")) != 1 {
			t.Errorf("the log has %q", log.Lines())
		}
	})
}
