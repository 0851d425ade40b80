package operations_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/auth"
	"sqsgate/gateway/declare"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/audit"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

const conflictWarning = "conflicts with the stored state"

// wantSkipped expects the review to predict one conflict, and the start to warn of it.
func wantSkipped(s *teststack.Stack, log *testcheck.Log, d teststack.Declarations, skipped string) {
	s.T.Helper()
	if got := s.ReviewDeclarations(d, "off"); len(got) != 1 || !strings.Contains(got[0], skipped) {
		s.T.Errorf("the review warns of %q, want only %s", got, skipped)
	}

	s.Declare(d)
	if got := log.Lines(conflictWarning); len(got) != 1 || !strings.Contains(got[0], skipped) {
		s.T.Errorf("the start warns of %q, want only %s", got, skipped)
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
		"YdbShards":              {"1", teststack.Sharded("q.fifo", 2)},
		"YdbDefaultGroup":        {"single", object{}},
		"RedrivePolicy":          {teststack.RedrivePolicy("dead.fifo", 1), object{}},
	} {
		log := new(testcheck.Log)
		teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
			s.CreateQueue("dead.fifo", object{"FifoQueue": "true", "RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`})
			c.stored["FifoQueue"] = "true"
			s.CreateQueue("q.fifo", c.stored)

			d := teststack.DeclaredQueue("q.fifo", teststack.Attributes{attribute: c.declared, "VisibilityTimeout": "7", "Policy": teststack.Policy(teststack.GrantToTopic("t"))})
			wantSkipped(s, log, d, attribute)
			s.WantStoredAttribute("q.fifo", attribute, teststack.Text(c.stored[attribute]))
			s.WantStoredAttribute("q.fifo", "VisibilityTimeout", "7")
			if s.CatalogEntry("q.fifo").Attributes["Policy"] == "" {
				t.Errorf("the Policy was skipped with %s", attribute)
			}
		})
	}
}

func TestDeclaredPartitionsAreSkippedTogether(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(_ *testing.T, s *teststack.Stack) {
		s.CreateYDBTopic("/local/q", 4)
		s.CreateQueue("q", nil)

		d := teststack.DeclaredQueue("q", teststack.Attributes{"YdbMinActivePartitions": "2", "YdbMaxActivePartitions": "8"})
		wantSkipped(s, log, d, "YdbMaxActivePartitions,YdbMinActivePartitions")
		s.WantStoredAttribute("q", "YdbMaxActivePartitions", "")
	})
}

func TestDeclaredQueueRejoinsATopicWithMorePartitions(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q@other", object{"YdbMinActivePartitions": "4"})

		s.Declare(teststack.DeclaredQueue("q", teststack.Attributes{"YdbMaxActivePartitions": "2", "DelaySeconds": "1"}))
		s.WantStoredAttribute("q", "DelaySeconds", "1")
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
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.Call("TagQueue", object{"QueueUrl": s.CreateQueue("q", nil), "Tags": fullTags()})

		d := teststack.DeclaredQueue("q", nil)
		d.Queues[0].Tags = teststack.Attributes{"tag0": "declared", "surplus": "declared"}
		wantSkipped(s, log, d, "surplus")
		if tags := s.CatalogEntry("q").Tags; len(tags) != 50 || tags["tag0"] != "declared" {
			t.Errorf("tags: %v", tags)
		}
	})
}

func TestDeclaredTopicSkipsOnlyItsConflict(t *testing.T) {
	t.Parallel()
	for attribute, value := range (teststack.Attributes{"FifoThroughputScope": "Topic", "YdbTopic": "q", "YdbDefaultGroup": "single", "YdbMaxActivePartitions": "2"}) {
		log := new(testcheck.Log)
		teststack.Run(t, teststack.Options{Log: log}, func(_ *testing.T, s *teststack.Stack) {
			s.CallSNS("CreateTopic", teststack.CreateTopicParams("t.fifo", "FifoThroughputScope", "MessageGroup", "YdbMinActivePartitions", "4")...)
			name := entry.Topic("t.fifo")
			before := s.CatalogEntry(name).Attributes[attribute]

			policy := teststack.Policy(teststack.Statement("Deny", teststack.AnyPrincipal, "sns:Publish"))
			wantSkipped(s, log, teststack.Declarations{Topics: []declared.Topic{{Name: "t.fifo", Attributes: teststack.Attributes{attribute: value, "Policy": policy}}}}, attribute)
			s.WantStoredAttribute(name, attribute, before)
			s.WantStoredAttribute(name, "Policy", policy)
		})
	}
}

func TestDeclaredSubscriptionSkipsOnlyItsConflict(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...)
		s.CallSNS("Subscribe", teststack.SubscribeParams("t", "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"a":{"b":[1]}}`)...)
		name := entry.Subscription("t", "q")

		d := teststack.DeclaredSubscription("t", teststack.Attributes{"FilterPolicyScope": "MessageAttributes", "RawMessageDelivery": "true"})
		wantSkipped(s, log, d, "FilterPolicyScope")
		s.WantStoredAttribute(name, "FilterPolicyScope", "MessageBody")
		s.WantStoredAttribute(name, "RawMessageDelivery", "true")

		// Another subscription rules this dead-letter queue out.
		s.CreateQueue("dead", nil)
		s.CallSNS("Subscribe", teststack.SubscribeParams("t", "dead@other")...)
		s.Declare(teststack.DeclaredSubscription("t", teststack.Attributes{"RedrivePolicy": teststack.SubscriptionRedrivePolicy("dead")}))
		s.WantStoredAttribute(name, "RedrivePolicy", "")

		s.Call("DeleteQueue", object{"QueueUrl": "q"})
		s.Declare(teststack.Declarations{Topics: d.Topics})
		if len(log.Lines(conflictWarning, "RedrivePolicy")) != 1 || len(log.Lines("may not deliver", "does not exist")) != 1 {
			t.Errorf("log: %q", log.Lines())
		}
	})
}

func TestInvalidDeclarationFailsAlthoughItsQueueExists(t *testing.T) {
	t.Parallel()
	for want, d := range map[string]teststack.Declarations{
		"Dead letter target does not exist": teststack.DeclaredQueue("q", teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("typo", 1)}),
		`the queue "typo" does not exist`:   teststack.DeclaredSubscription("t", teststack.Attributes{"RedrivePolicy": teststack.SubscriptionRedrivePolicy("typo")}),
		"partitions per queue":              teststack.DeclaredQueue("q", teststack.Attributes{"YdbMaxActivePartitions": "101"}),
		"exceeds YDB's limit":               teststack.DeclaredQueue("q", teststack.Attributes{"YdbPartitionWriteSpeedBytes": "1000000000"}),
		"RedriveAllowPolicy": {Queues: []declare.Queue{
			{Name: "q", Attributes: teststack.Attributes{"RedrivePolicy": teststack.RedrivePolicy("dead", 1)}},
			{Name: "dead", Attributes: teststack.Attributes{"RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`}},
		}},
		"is below": {Queues: []declare.Queue{
			{Name: "q", Attributes: teststack.Attributes{"YdbMinActivePartitions": "4"}},
			{Name: "q@other", Attributes: teststack.Attributes{"YdbMaxActivePartitions": "2"}},
		}},
	} {
		teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
			s.Declare(teststack.DeclaredSubscription("t", nil))

			err := s.TryDeclare(d)
			_, ofQueue := errors.AsType[*declare.QueueError](err)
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
	s := teststack.New(t, teststack.Options{Gateway: func(o *gateway.Options) {
		o.Audit = records
		o.Logger = slog.New(slog.NewTextHandler(teststack.WithoutRequests(log), nil))
	}})
	s.Declare(teststack.DeclaredSubscription("t", teststack.Attributes{"RawMessageDelivery": "false"}))

	d := teststack.DeclaredSubscription("t", teststack.Attributes{"RawMessageDelivery": "true"})
	d.Queues[0].Attributes = teststack.Attributes{"MessageRetentionPeriod": "60", "DelaySeconds": "0"}
	d.Queues[0].Tags = teststack.Attributes{"team": "private"}
	d.Topics[0].Attributes = teststack.Attributes{"DisplayName": "private"}
	s.Declare(d)
	s.Declare(d) // This changes nothing.

	testcheck.Must(t, records.Close())
	content, err := os.ReadFile(path)
	testcheck.Must(t, err)
	const success = `","outcome":"success","reason":"declaration",`
	changes := map[string]string{
		"queue=q attribute=MessageRetentionPeriod from=345600 to=60": "SetQueueAttributes" + success + `"resource":"q","detail":"MessageRetentionPeriod from 345600 to 60"`,
		"queue=q tags=team": "TagQueue" + success + `"resource":"q","detail":"team"`,
		`sns_topic=t attribute=DisplayName from="" to=private`:                "sns:SetTopicAttributes" + success + `"resource":"t","detail":"DisplayName"`,
		"sns_topic=t queue=q attribute=RawMessageDelivery from=false to=true": "sns:SetSubscriptionAttributes" + success + `"resource":"t","detail":"` + teststack.QueueARNPrefix + `q RawMessageDelivery"`,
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
	allow := teststack.GrantToTopic("t")
	deny := teststack.Statement("Deny", teststack.SNSPrincipal, "sqs:SendMessage")
	for name, c := range map[string]struct {
		own, ofPath string
		warnings    int
	}{
		"no policy":          {"", "", 1},
		"an Allow":           {teststack.Policy(allow), "", 0},
		"another topic":      {teststack.Policy(teststack.GrantToTopic("other")), "", 1},
		"a Deny":             {teststack.Policy(allow, deny), "", 1},
		"a Deny of the path": {teststack.Policy(allow), teststack.Policy(deny), 1},
	} {
		log := new(testcheck.Log)
		teststack.Run(t, teststack.Options{Log: log, Gateway: teststack.EnforcePolicies}, func(t *testing.T, s *teststack.Stack) {
			d := teststack.Declarations{
				Queues: []declare.Queue{{Name: "q", Attributes: teststack.Attributes{"Policy": c.ofPath}}, {Name: "q@a", Attributes: teststack.Attributes{"Policy": c.own}}},
				Topics: []declared.Topic{{Name: "t", Subscriptions: []declared.Subscription{{Queue: "q@a"}}}},
			}
			s.Declare(d)
			for source, got := range map[string][]string{
				"the start":             log.Lines("queue q@a to SNS topic t delivers nothing"),
				"the declared policies": declare.Review(t.Context(), auth.Options{Policies: "enforce"}, d.Queues, d.Topics),
				"the stored policies":   s.ReviewDeclarations(teststack.Declarations{Queues: []declare.Queue{{Name: "q@a"}}, Topics: d.Topics}, "audit"),
			} {
				if len(got) != c.warnings {
					t.Errorf("%s, by %s: %q, want %d warnings", name, source, got, c.warnings)
				}
			}
			if got := s.ReviewDeclarations(d, "off"); len(got) > 0 {
				t.Errorf("%s, with policies off: %q", name, got)
			}

			s.CallSNS("Publish", "TopicArn", teststack.TopicARNPrefix+"t", "Message", "m")
			if got := s.Receive(s.QueueURL("q@a"), nil); len(got) != 1-c.warnings {
				t.Errorf("%s: %d deliveries, but %d warnings", name, len(got), c.warnings)
			}
		})
	}
}

func TestDeletedTopicIsDeclaredAgainOnMorePartitions(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.Run(t, teststack.Options{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.CreateQueue("q", object{"YdbMinActivePartitions": "4"})
		s.Declare(teststack.Declarations{Topics: []declared.Topic{{Name: "t", Attributes: teststack.Attributes{"YdbTopic": "q", "YdbMaxActivePartitions": "2"}}}})

		s.WantStoredAttribute(entry.Topic("t"), "YdbTopic", "q")
		if len(log.Lines(conflictWarning, "YdbMaxActivePartitions")) != 1 {
			t.Errorf("the log has %q", log.Lines())
		}
	})
}
