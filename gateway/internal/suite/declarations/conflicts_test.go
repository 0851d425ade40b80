package declarations_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsgate/gateway"
	"sqsgate/gateway/internal/teststack"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/audit"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testcheck"
)

const conflictWarning = "conflicts with the stored state"

// wantSkipped expects the review to predict one conflict, and the start to warn of it.
func wantSkipped(s *teststack.Stack, log *testcheck.Log, d teststack.Declarations, skipped string) {
	s.T.Helper()
	if got := s.Review(d, "off"); len(got) != 1 || !strings.Contains(got[0], skipped) {
		s.T.Errorf("the review warns of %q, want only %s", got, skipped)
	}

	s.MustDeclare(d)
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
		"RedrivePolicy":          {teststack.DeclaredRedrive("dead.fifo"), object{}},
	} {
		log := new(testcheck.Log)
		teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
			s.Create("dead.fifo", object{"FifoQueue": "true", "RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`})
			c.stored["FifoQueue"] = "true"
			s.Create("q.fifo", c.stored)

			d := teststack.DeclaredQueue("q.fifo", teststack.Settings{attribute: c.declared, "VisibilityTimeout": "7", "Policy": teststack.AccessPolicy(teststack.GrantToTopic("t"))})
			wantSkipped(s, log, d, attribute)
			s.WantAttribute("q.fifo", attribute, teststack.Text(c.stored[attribute]))
			s.WantAttribute("q.fifo", "VisibilityTimeout", "7")
			if s.StoredEntry("q.fifo").Attributes["Policy"] == "" {
				t.Errorf("the Policy was skipped with %s", attribute)
			}
		})
	}
}

func TestDeclaredPartitionsAreSkippedTogether(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.InBubble(t, teststack.Parts{Log: log}, func(_ *testing.T, s *teststack.Stack) {
		s.MakeTopic("/local/q", 4)
		s.Create("q", nil)

		d := teststack.DeclaredQueue("q", teststack.Settings{"YdbMinActivePartitions": "2", "YdbMaxActivePartitions": "8"})
		wantSkipped(s, log, d, "YdbMaxActivePartitions,YdbMinActivePartitions")
		s.WantAttribute("q", "YdbMaxActivePartitions", "")
	})
}

func TestDeclaredQueueRejoinsATopicWithMorePartitions(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.Create("q@other", object{"YdbMinActivePartitions": "4"})

		s.MustDeclare(teststack.DeclaredQueue("q", teststack.Settings{"YdbMaxActivePartitions": "2", "DelaySeconds": "1"}))
		s.WantAttribute("q", "DelaySeconds", "1")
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
	teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.Call("TagQueue", object{"QueueUrl": s.Create("q", nil), "Tags": fullTags()})

		d := teststack.DeclaredQueue("q", nil)
		d.Queues[0].Tags = teststack.Settings{"tag0": "declared", "surplus": "declared"}
		wantSkipped(s, log, d, "surplus")
		if tags := s.StoredEntry("q").Tags; len(tags) != 50 || tags["tag0"] != "declared" {
			t.Errorf("tags: %v", tags)
		}
	})
}

func TestDeclaredTopicSkipsOnlyItsConflict(t *testing.T) {
	t.Parallel()
	for attribute, value := range (teststack.Settings{"FifoThroughputScope": "Topic", "YdbTopic": "q", "YdbDefaultGroup": "single", "YdbMaxActivePartitions": "2"}) {
		log := new(testcheck.Log)
		teststack.InBubble(t, teststack.Parts{Log: log}, func(_ *testing.T, s *teststack.Stack) {
			s.SNS("CreateTopic", teststack.NewTopic("t.fifo", "FifoThroughputScope", "MessageGroup", "YdbMinActivePartitions", "4")...)
			name := entry.Topic("t.fifo")
			before := s.StoredEntry(name).Attributes[attribute]

			policy := teststack.AccessPolicy(teststack.StatementOf("Deny", teststack.Anyone, "sns:Publish"))
			wantSkipped(s, log, teststack.Declarations{Topics: []declared.Topic{{Name: "t.fifo", Attributes: teststack.Settings{attribute: value, "Policy": policy}}}}, attribute)
			s.WantAttribute(name, attribute, before)
			s.WantAttribute(name, "Policy", policy)
		})
	}
}

func TestDeclaredSubscriptionSkipsOnlyItsConflict(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.SNS("CreateTopic", teststack.NewTopic("t")...)
		s.SNS("Subscribe", teststack.NewSubscription("t", "q", "FilterPolicyScope", "MessageBody", "FilterPolicy", `{"a":{"b":[1]}}`)...)
		name := entry.Subscription("t", "q")

		d := teststack.DeclaredSubscription("t", teststack.Settings{"FilterPolicyScope": "MessageAttributes", "RawMessageDelivery": "true"})
		wantSkipped(s, log, d, "FilterPolicyScope")
		s.WantAttribute(name, "FilterPolicyScope", "MessageBody")
		s.WantAttribute(name, "RawMessageDelivery", "true")

		// Another subscription rules this dead-letter queue out.
		s.Create("dead", nil)
		s.SNS("Subscribe", teststack.NewSubscription("t", "dead@other")...)
		s.MustDeclare(teststack.DeclaredSubscription("t", teststack.Settings{"RedrivePolicy": teststack.DeadLettersTo("dead")}))
		s.WantAttribute(name, "RedrivePolicy", "")

		s.Call("DeleteQueue", object{"QueueUrl": "q"})
		s.MustDeclare(teststack.Declarations{Topics: d.Topics})
		if len(log.Lines(conflictWarning, "RedrivePolicy")) != 1 || len(log.Lines("may not deliver", "does not exist")) != 1 {
			t.Errorf("log: %q", log.Lines())
		}
	})
}

func TestInvalidDeclarationFailsAlthoughItsQueueExists(t *testing.T) {
	t.Parallel()
	for want, d := range map[string]teststack.Declarations{
		"Dead letter target does not exist": teststack.DeclaredQueue("q", teststack.Settings{"RedrivePolicy": teststack.DeclaredRedrive("typo")}),
		`the queue "typo" does not exist`:   teststack.DeclaredSubscription("t", teststack.Settings{"RedrivePolicy": teststack.DeadLettersTo("typo")}),
		"partitions per queue":              teststack.DeclaredQueue("q", teststack.Settings{"YdbMaxActivePartitions": "101"}),
		"exceeds YDB's limit":               teststack.DeclaredQueue("q", teststack.Settings{"YdbPartitionWriteSpeedBytes": "1000000000"}),
		"RedriveAllowPolicy": {Queues: []gateway.Declaration{
			{Name: "q", Attributes: teststack.Settings{"RedrivePolicy": teststack.DeclaredRedrive("dead")}},
			{Name: "dead", Attributes: teststack.Settings{"RedriveAllowPolicy": `{"redrivePermission":"denyAll"}`}},
		}},
		"is below": {Queues: []gateway.Declaration{
			{Name: "q", Attributes: teststack.Settings{"YdbMinActivePartitions": "4"}},
			{Name: "q@other", Attributes: teststack.Settings{"YdbMaxActivePartitions": "2"}},
		}},
	} {
		teststack.InBubble(t, teststack.Parts{}, func(t *testing.T, s *teststack.Stack) {
			s.MustDeclare(teststack.DeclaredSubscription("t", nil))

			err := s.TryDeclare(d)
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
	s := teststack.Assemble(t, func(o *gateway.Options) {
		o.Audit = records
		o.Logger = slog.New(slog.NewTextHandler(teststack.WithoutRequests{log}, nil))
	})
	s.MustDeclare(teststack.DeclaredSubscription("t", teststack.Settings{"RawMessageDelivery": "false"}))

	d := teststack.DeclaredSubscription("t", teststack.Settings{"RawMessageDelivery": "true"})
	d.Queues[0].Attributes = teststack.Settings{"MessageRetentionPeriod": "60", "DelaySeconds": "0"}
	d.Queues[0].Tags = teststack.Settings{"team": "private"}
	d.Topics[0].Attributes = teststack.Settings{"DisplayName": "private"}
	s.MustDeclare(d)
	s.MustDeclare(d) // This changes nothing.

	testcheck.Must(t, records.Close())
	content, err := os.ReadFile(path)
	testcheck.Must(t, err)
	const success = `","outcome":"success","reason":"declaration",`
	changes := map[string]string{
		"queue=q attribute=MessageRetentionPeriod from=345600 to=60": "SetQueueAttributes" + success + `"resource":"q","detail":"MessageRetentionPeriod from 345600 to 60"`,
		"queue=q tags=team": "TagQueue" + success + `"resource":"q","detail":"team"`,
		`sns_topic=t attribute=DisplayName from="" to=private`:                "sns:SetTopicAttributes" + success + `"resource":"t","detail":"DisplayName"`,
		"sns_topic=t queue=q attribute=RawMessageDelivery from=false to=true": "sns:SetSubscriptionAttributes" + success + `"resource":"t","detail":"` + teststack.QueuePrefix + `q RawMessageDelivery"`,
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
	deny := teststack.StatementOf("Deny", teststack.Service, "sqs:SendMessage")
	for name, c := range map[string]struct {
		own, ofPath string
		warnings    int
	}{
		"no policy":          {"", "", 1},
		"an Allow":           {teststack.AccessPolicy(allow), "", 0},
		"another topic":      {teststack.AccessPolicy(teststack.GrantToTopic("other")), "", 1},
		"a Deny":             {teststack.AccessPolicy(allow, deny), "", 1},
		"a Deny of the path": {teststack.AccessPolicy(allow), teststack.AccessPolicy(deny), 1},
	} {
		log := new(testcheck.Log)
		teststack.InBubble(t, teststack.Parts{Log: log, Gateway: teststack.EnforcePolicies}, func(t *testing.T, s *teststack.Stack) {
			d := teststack.Declarations{
				Queues: []gateway.Declaration{{Name: "q", Attributes: teststack.Settings{"Policy": c.ofPath}}, {Name: "q@a", Attributes: teststack.Settings{"Policy": c.own}}},
				Topics: []declared.Topic{{Name: "t", Subscriptions: []declared.Subscription{{Queue: "q@a"}}}},
			}
			s.MustDeclare(d)
			for source, got := range map[string][]string{
				"the start":             log.Lines("queue q@a to SNS topic t delivers nothing"),
				"the declared policies": gateway.ReviewDeclarations(t.Context(), gateway.Options{Policies: "enforce"}, d.Queues, d.Topics),
				"the stored policies":   s.Review(teststack.Declarations{Queues: []gateway.Declaration{{Name: "q@a"}}, Topics: d.Topics}, "audit"),
			} {
				if len(got) != c.warnings {
					t.Errorf("%s, by %s: %q, want %d warnings", name, source, got, c.warnings)
				}
			}
			if got := s.Review(d, "off"); len(got) > 0 {
				t.Errorf("%s, with policies off: %q", name, got)
			}

			s.SNS("Publish", "TopicArn", teststack.TopicPrefix+"t", "Message", "m")
			if got := s.Messages(s.URLOf("q@a"), nil); len(got) != 1-c.warnings {
				t.Errorf("%s: %d deliveries, but %d warnings", name, len(got), c.warnings)
			}
		})
	}
}

func TestDeletedTopicIsDeclaredAgainOnMorePartitions(t *testing.T) {
	t.Parallel()
	log := new(testcheck.Log)
	teststack.InBubble(t, teststack.Parts{Log: log}, func(t *testing.T, s *teststack.Stack) {
		s.Create("q", object{"YdbMinActivePartitions": "4"})
		s.MustDeclare(teststack.Declarations{Topics: []declared.Topic{{Name: "t", Attributes: teststack.Settings{"YdbTopic": "q", "YdbMaxActivePartitions": "2"}}}})

		s.WantAttribute(entry.Topic("t"), "YdbTopic", "q")
		if len(log.Lines(conflictWarning, "YdbMaxActivePartitions")) != 1 {
			t.Errorf("the log has %q", log.Lines())
		}
	})
}
