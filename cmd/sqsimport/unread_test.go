package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"

	"sqsgate/cmd/internal/migrate"
	"sqsgate/gateway"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/sns/declared"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// denying returns the server behind a filter that denies the requests whose action or body has a text.
func (s *server) denying(text string) *server {
	return s.filtered(func(action, request string) (int, string) {
		switch {
		case !strings.Contains(action+request, text):
			return 0, ""
		case action == "":
			return http.StatusForbidden, "<ErrorResponse><Error><Code>AuthorizationError</Code></Error></ErrorResponse>"
		}
		return http.StatusForbidden, `{"__type":"AccessDenied"}`
	})
}

func TestExportFailsAfterAnyDenial(t *testing.T) {
	s := newServer(t, "eu-west-2")
	s.create("jobs", nil)
	s.subscribe(s.createTopic("news", nil), "jobs", nil)

	for _, action := range []string{
		"GetQueueAttributes", "ListQueueTags", "ListTopics", "GetTopicAttributes", "ListTagsForResource", "ListSubscriptionsByTopic", "GetSubscriptionAttributes",
	} {
		t.Run(action, func(t *testing.T) {
			flags := migrate.Flags{Source: s.denying(action).url}
			_, notes, err := runImport(t, flags)
			wantErrorIs(t, err, errUnread)
			wantNotes(t, notes, action+" is denied")

			flags.Partial = true
			_, _, err = runImport(t, flags)
			testcheck.Must(t, err)
		})
	}
}

func TestExportFailsWithARestrictedKey(t *testing.T) {
	verifier, err := sigv4.New(sigv4.Options{OtherServices: []string{"sns"}, Keys: []sigv4.Key{
		{AccessKeyID: "test", Secret: "test"},
		{AccessKeyID: "wildcards", Secret: "test", Queues: []string{"*"}, Topics: []string{"*"}},
		{AccessKeyID: "queues", Secret: "test", Queues: []string{"shop-"}, Topics: []string{"*"}},
		{AccessKeyID: "topics", Secret: "test", Queues: []string{"*"}, Topics: []string{"shop-"}},
	}})
	testcheck.Must(t, err)
	s := newServerWith(t, gateway.Options{Auth: verifier, Conn: testserver.Start(t, topicd.Options{}).Conn})
	s.create("billing", nil)
	s.createTopic("news", nil)

	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	for key, note := range map[string]string{"test": "", "wildcards": "", "queues": "certain queues", "topics": "certain SNS topics"} {
		t.Setenv("AWS_ACCESS_KEY_ID", key)
		_, notes, err := runImport(t, migrate.Flags{Source: s.url})
		if (err == nil) != (note == "") || !strings.Contains(notes, note) {
			t.Errorf("%s: got the error %v and the notes %q, want a failure only with a note about %q", key, err, notes, note)
		}
	}
}

// A response that means "no SNS" from an emulator is a failure from Amazon or a sqsgate.
func TestMissingSNSIsNoFailure(t *testing.T) {
	const invalidAction = "<ErrorResponse><Error><Code>InvalidAction</Code></Error></ErrorResponse>"
	for _, c := range []struct {
		status                 int
		body                   string
		ofEmulator, ofComplete bool // whether something is unread
	}{
		{http.StatusBadRequest, invalidAction, false, false},
		{http.StatusBadRequest, "unknown action", false, true},
		{http.StatusNotFound, "", false, true},
		{http.StatusInternalServerError, "", false, true},
		{http.StatusNotImplemented, "", false, true},
		{http.StatusBadGateway, "", true, true},
	} {
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.body, c.status) }))
		t.Cleanup(web.Close)
		options := newEndpoint(aws.Config{Credentials: placeholderCredentials()}, web.URL).snsClient().Options()
		options.RetryMaxAttempts = 1

		for hasAllActions, want := range map[bool]bool{false: c.ofEmulator, true: c.ofComplete} {
			reader := topicReader{client: sns.New(options), plan: new(migrate.Plan), hasAllActions: hasAllActions}
			if err := reader.read(t.Context(), ""); err != nil || reader.plan.HasUnread() != want {
				t.Errorf("%+v, hasAllActions %t: got the error %v and the notes %v", c, hasAllActions, err, reader.plan.Notes)
			}
		}
	}

	_, _, err := runImport(t, migrate.Flags{Source: newStub(t, &stubQueue{path: "/q"}).url})
	testcheck.Must(t, err)
}

func TestSqsgateWithoutQueuesIsKnownToHaveSNS(t *testing.T) {
	from := newServer(t, "").filtered(func(action, _ string) (int, string) {
		if action == "" {
			return http.StatusNotFound, ""
		}
		return 0, ""
	})
	_, _, err := runImport(t, migrate.Flags{Source: from.url})
	wantErrorIs(t, err, errUnread)
}

func TestExportResolvesNamesWithTheDefaultConsumer(t *testing.T) {
	const suffix = "@ydb-sqs-consumer"
	s := newServer(t, "")
	s.create("dead", nil)
	s.create("orders", values{"RedrivePolicy": migrate.RedrivePolicy(signedARN+"dead"+suffix, 3)})
	redrive := func(name string) values {
		return values{"RedrivePolicy": `{"deadLetterTargetArn":"` + signedARN + name + `"}`}
	}
	both := []declared.Subscription{
		{Queue: "orders", Attributes: values{"FilterPolicy": `{"kind":["a"]}`}},
		{Queue: "orders" + suffix, Attributes: values{"FilterPolicy": `{"kind":["b"]}`}},
	}
	testcheck.Must(t, s.front.Declarer().DeclareAll(t.Context(), nil, []declared.Topic{
		{Name: "both", Subscriptions: both},
		{Name: "long", Subscriptions: []declared.Subscription{{Queue: "orders" + suffix, Attributes: redrive("dead" + suffix)}}},
	}))

	plan, _ := s.save()
	wantSame(t, "the redrive policy", plan.Find("orders").Attributes["RedrivePolicy"], migrate.RedrivePolicy(signedARN+"dead", 3))
	wantSame(t, "the topics", plan.Topics, []declared.Topic{
		{Name: "both", Subscriptions: both},
		{Name: "long", Subscriptions: []declared.Subscription{{Queue: "orders", Attributes: redrive("dead")}}},
	})
	newServer(t, "").apply(plan)
}
