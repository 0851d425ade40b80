package access_test

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway"
	"sqsgate/gateway/admin"
	"sqsgate/gateway/sns"
	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

func TestAuditRecordsChangesAndDenials(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := authStack(t, func(o *gateway.Options) {
		o.Audit, o.AutoCreateQueues, o.Forwarders = log, true, []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}
	})
	// Calling the handler makes sure that a record is queued before the next request starts.
	callFrom := func(source, id, action string, params object) {
		r := s.Request(action, params)
		if id != "" {
			r = as(s, id, r, time.Now())
		}
		r.RemoteAddr, r.RequestURI = source, "/"
		r.Header.Set("X-Forwarded-For", "198.51.100.1, 198.51.100.2")
		s.Handler.ServeHTTP(httptest.NewRecorder(), r.WithContext(t.Context()))
	}
	call := func(id, action string, params object) { callFrom("192.0.2.9:1", id, action, params) }
	call("ADMIN", "CreateQueue", object{"QueueName": "q", "Attributes": object{"DelaySeconds": "1"}})
	call("ADMIN", "SendMessage", object{"QueueUrl": "q", "MessageBody": "hush"})
	call("ADMIN", "ListQueues", object{})
	call("ADMIN", "TagQueue", object{"QueueUrl": "q", "Tags": object{"team": "hush"}})
	call("ADMIN", "PurgeQueue", object{"QueueUrl": "q"})
	call("ADMIN", "DeleteQueue", object{"QueueUrl": "missing"})
	call("ADMIN", "SendMessage", object{"QueueUrl": "new", "MessageBody": "hush"})
	call("ORDERS", "SendMessage", object{"QueueUrl": "q", "MessageBody": "hush"})
	call("SENDER", "DeleteQueue", object{"QueueUrl": "q"})
	call("hush-a-secret-in-place-of-an-id", "ListQueues", object{})
	callFrom("192.0.2.1:1", "", "ListQueues", object{})
	s.Handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/?X-Amz-Algorithm=hush", nil))

	var got []string
	for _, e := range teststack.AuditRecords(t, log, path) {
		if e.Port != "sqs" || e.Source == "" || e.RequestID == "" {
			t.Errorf("incomplete record: %+v", e)
		}
		got = append(got, strings.Join([]string{e.Action, string(e.Outcome), e.Resource, e.Detail, e.Principal, e.AccessKeyID, e.ForwardedFor, e.Reason}, "|"))
	}
	if diff := cmp.Diff([]string{
		"CreateQueue|success|q|DelaySeconds|root|ADMIN||",
		"TagQueue|success|q|team|root|ADMIN||",
		"PurgeQueue|success|q||root|ADMIN||",
		"DeleteQueue|failure|missing||root|ADMIN||AWS.SimpleQueueService.NonExistentQueue",
		"CreateQueue|success|new|created automatically by SendMessage|root|ADMIN||",
		"SendMessage|denied|q||shop|ORDERS||AccessDenied",
		"DeleteQueue|denied|q||SENDER|SENDER||AccessDenied",
		"ListQueues|denied||||hush...||InvalidClientTokenId",
		"ListQueues|denied|||||198.51.100.2|MissingAuthenticationToken",
		"|denied||||||IncompleteSignature",
	}, got); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}

func TestAuditRecordsEveryAttemptAtAChange(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := teststack.New(t, teststack.Options{Gateway: func(o *gateway.Options) { o.Audit = log }})

	unrecorded := regexp.MustCompile(`^(sns:)?(Get|List|Publish|Confirm|(Send|Receive|Delete|Change)Message)`)
	var want []string
	for _, action := range slices.Concat(s.Server.Actions(), sns.Actions()) {
		r := s.Request(action, object{})
		r.URL.Path = "/"
		if name, ok := strings.CutPrefix(action, sns.ActionPrefix); ok {
			r = s.SNSRequest(name)
		}
		s.Handler.ServeHTTP(httptest.NewRecorder(), r)

		if !unrecorded.MatchString(action) {
			want = append(want, action)
		}
	}

	wantAuditedActions(t, teststack.AuditRecords(t, log, path), want)
}

func TestAuditRecordsEveryOperationOnMessages(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	log, err := audit.Open(audit.Options{Path: path})
	testcheck.Must(t, err)
	s := teststack.Serve(t, teststack.WithPolicies(t, "off", teststack.WithoutKeys))
	s.CreateQueue("q.fifo", object{"FifoQueue": "true"})

	var want []string
	for _, tt := range []struct{ method, path, action string }{
		{http.MethodGet, "messages", "PeekMessages"},
		{http.MethodGet, "blocked-groups", "PeekMessages"},
		{http.MethodGet, "replay-preview?all=true", "PeekMessages"},
		{http.MethodPost, "messages/delete?all=true", "DeleteMessages"},
		{http.MethodPost, "messages/redrive?all=true", "RedriveMessages"},
		{http.MethodPost, "messages/release?all=true", "ReleaseMessages"},
		{http.MethodPost, "replays?all=true", "StartReplay"},
		{http.MethodDelete, "replays/1", "CancelReplay"},
	} {
		s.AdminDo(admin.Options{Audit: log}, tt.method, "q.fifo/"+tt.path)
		want = append(want, tt.action)
	}
	wantAuditedActions(t, teststack.AuditRecords(t, log, path), want)
}

func wantAuditedActions(t *testing.T, records []audit.Event, want []string) {
	t.Helper()
	var got []string
	for _, e := range records {
		got = append(got, e.Action)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("recorded actions (-want +got):\n%s", diff)
	}
}

func TestAuditRecordsADeniedDelivery(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	synctest.Test(t, func(t *testing.T) {
		log, err := audit.Open(audit.Options{Path: path})
		testcheck.Must(t, err)
		s := teststack.New(t, teststack.WithPolicies(t, "enforce", func(o *gateway.Options) { o.Audit = log }))
		s.StoreQueue("q")
		topic := s.CreateSNSTopic("t", nil)
		s.SubscribeRaw(topic, "q")

		s.Publish(topic, "m")
		testcheck.Elapse(2 * time.Second)
		wantAuditedActions(t, teststack.AuditRecords(t, log, path), []string{"SendMessage"})
	})
}
