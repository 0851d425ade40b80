package access_test

import (
	"bytes"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsv4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway"
	"sqsgate/gateway/api"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// authStack is a stack with an administrator's key, a key for the queues whose
// names begin with orders-, and one that may only send.
func authStack(t *testing.T, change func(*gateway.Options)) *teststack.Stack {
	t.Helper()
	v, err := sigv4.New(sigv4.Options{OtherServices: []string{"sts"}, Keys: []sigv4.Key{
		{AccessKeyID: "ADMIN", Secret: "hush-admin", Principal: "root"},
		{AccessKeyID: "ORDERS", Secret: "hush-orders", Principal: "shop", Queues: []string{"orders-"}},
		{AccessKeyID: "SENDER", Secret: "hush-sender", Actions: []string{"SendMessage"}},
		{AccessKeyID: "MOVER", Secret: "hush-mover", Actions: []string{"StartMessageMoveTask", "ReceiveMessage", "SendMessage"}},
		{AccessKeyID: "NOTHING", Secret: "hush-nothing", Queues: []string{}},
		{AccessKeyID: "IDLE", Secret: "hush-idle", Actions: []string{}},
	}})
	testcheck.Must(t, err)
	return teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) {
		o.Auth = v
		if change != nil {
			change(o)
		}
	}})
}

// as signs a request with a key of the stack.
func as(s *teststack.Stack, id string, r *http.Request, at time.Time) *http.Request {
	s.T.Helper()
	c := aws.Credentials{AccessKeyID: id, SecretAccessKey: "hush-" + strings.ToLower(id)}
	testcheck.Must(s.T, awsv4.NewSigner().SignHTTP(r.Context(), c, r, teststack.PayloadHash(r), "sqs", "eu-west-3", at))
	return r
}

func signedCall(s *teststack.Stack, id, action string, params object) (teststack.Response, object) {
	s.T.Helper()
	got, err := s.Do(s.T.Context(), as(s, id, s.Request(action, params), time.Now()))
	testcheck.Must(s.T, err)
	var out object
	testcheck.Must(s.T, json.Unmarshal(got.Body, &out))
	return got, out
}

// Each rejection has the right error code in both protocols.
func TestSignatureErrors(t *testing.T) {
	t.Parallel()
	s := authStack(t, nil)
	now := time.Now()
	for name, test := range map[string]struct {
		sign              func(*http.Request) *http.Request
		status            int
		shape, code, text string
	}{
		"not signed": {
			func(r *http.Request) *http.Request { return r },
			403, "MissingAuthenticationTokenException", "MissingAuthenticationToken", "Request is missing Authentication Token",
		},
		"malformed": {
			func(r *http.Request) *http.Request { r.Header.Set("Authorization", "Bearer x"); return r },
			400, "IncompleteSignatureException", "IncompleteSignature", "Unsupported AWS 'algorithm': 'Bearer'",
		},
		"unknown key": {
			func(r *http.Request) *http.Request { return as(s, "NOBODY", r, now) },
			403, "UnrecognizedClientException", "InvalidClientTokenId", "The security token included in the request is invalid.",
		},
		"another body": {
			func(r *http.Request) *http.Request {
				r = as(s, "ADMIN", r, now)
				other := []byte("Action=DeleteQueue")
				r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(other)), int64(len(other))
				return r
			},
			403, "InvalidSignatureException", "SignatureDoesNotMatch", "The request signature we calculated does not match the signature you provided.",
		},
		"expired": {
			func(r *http.Request) *http.Request { return as(s, "ADMIN", r, now.Add(-16*time.Minute)) },
			403, "InvalidSignatureException", "SignatureDoesNotMatch", "Signature expired: ",
		},
		"from the future": {
			func(r *http.Request) *http.Request { return as(s, "ADMIN", r, now.Add(16*time.Minute)) },
			403, "InvalidSignatureException", "SignatureDoesNotMatch", "Signature not yet current: ",
		},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := s.Do(t.Context(), test.sign(s.Request("ListQueues", object{})))
			testcheck.Must(t, err)
			var out object
			testcheck.Must(t, json.Unmarshal(got.Body, &out))
			if got.Status != test.status || teststack.Text(out["__type"]) != "com.amazon.coral.service#"+test.shape || !strings.HasPrefix(teststack.Text(out["message"]), test.text) {
				t.Errorf("JSON: %d %s", got.Status, got.Body)
			}
			if code := got.Header.Get("X-Amzn-Query-Error"); code != test.code+";Sender" {
				t.Errorf("JSON: the code is %q", code)
			}
			if strings.Contains(teststack.Text(out["message"]), "String-to-Sign") {
				t.Errorf("JSON shows the canonical strings: %s", got.Body)
			}
			got, err = s.Do(t.Context(), test.sign(s.QueryRequest("/", url.Values{"Action": {"ListQueues"}})))
			testcheck.Must(t, err)
			if got.Status != test.status || !bytes.Contains(got.Body, []byte("<Code>"+test.code+"</Code>")) {
				t.Errorf("Query: %d %s", got.Status, got.Body)
			}
			wanted := strings.HasPrefix(test.text, "The request signature")
			if shown := bytes.Contains(got.Body, []byte("The Canonical String for this request should have been\n")); shown != wanted {
				t.Errorf("Query shows the canonical strings: %v: %s", shown, got.Body)
			}
			if bytes.Contains(got.Body, []byte("hush")) {
				t.Errorf("a secret shows: %s", got.Body)
			}
		})
	}
}

// The principal of the sender's key is the message's SenderId, and appears in the
// request's log line.
func TestPrincipal(t *testing.T) {
	t.Parallel()
	var log testcheck.Log
	s := authStack(t, func(o *gateway.Options) {
		o.Logger = slog.New(slog.NewJSONHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	_, created := signedCall(s, "ADMIN", "CreateQueue", object{"QueueName": "orders-1"})
	q := teststack.Text(created["QueueUrl"])
	for _, id := range []string{"ORDERS", "SENDER"} {
		signedCall(s, id, "SendMessage", object{"QueueUrl": q, "MessageBody": id})
	}
	signedCall(s, "ADMIN", "SendMessageBatch", object{"QueueUrl": q, "Entries": []object{{"Id": "a", "MessageBody": "ADMIN"}}})
	got := map[string]string{}
	for range 30 {
		_, out := signedCall(s, "ORDERS", "ReceiveMessage", object{"QueueUrl": q, "MaxNumberOfMessages": 10, "WaitTimeSeconds": 1, "AttributeNames": []string{"SenderId"}})
		list, _ := out["Messages"].([]any)
		for _, m := range list {
			m, _ := m.(object)
			got[teststack.Text(m["Body"])] = teststack.Text(teststack.Nested(m, "Attributes")["SenderId"])
		}
		if len(got) == 3 {
			break
		}
	}
	if diff := cmp.Diff(map[string]string{"ORDERS": "shop", "SENDER": "SENDER", "ADMIN": "root"}, got); diff != "" {
		t.Error(diff)
	}
	if !strings.Contains(log.String(), `"principal":"shop"`) || strings.Contains(log.String(), "hush") {
		t.Errorf("the log:\n%s", log.String())
	}
}

// A key that is limited to some queues is denied every action on other queues, whether or not
// they exist. Lists omit them.
func TestQueuesOfAKey(t *testing.T) {
	t.Parallel()
	s := authStack(t, nil)
	actions := s.Server.Actions()
	for _, name := range []string{"orders-1", "orders-2", "bills-1"} {
		signedCall(s, "ADMIN", "CreateQueue", object{"QueueName": name})
	}
	for _, name := range []string{"bills-1", "bills-not-there"} {
		address := s.URL + "/000000000000/" + name
		arn := "arn:aws:sqs:us-east-1:000000000000:" + name
		for _, action := range actions {
			if action == "ListQueues" {
				continue
			}
			got, out := signedCall(s, "ORDERS", action, object{
				"QueueUrl": address, "QueueName": name, "SourceArn": arn,
				"TaskHandle":  api.TaskHandle{TaskID: "t", SourceARN: arn}.String(),
				"Entries":     []object{{"Id": "a", "MessageBody": "x", "ReceiptHandle": "h", "VisibilityTimeout": 1}},
				"MessageBody": "x", "ReceiptHandle": "h", "VisibilityTimeout": 1, "Attributes": object{"DelaySeconds": "1"},
				"Label": "l", "AWSAccountIds": []string{"111111111111"}, "Actions": []string{"SendMessage"},
			})
			if got.Status != 403 || teststack.Text(out["__type"]) != "com.amazon.coral.service#AccessDeniedException" || !strings.Contains(teststack.Text(out["message"]), "is denied.") {
				t.Errorf("%s on %s: %d %s", action, name, got.Status, got.Body)
			}
		}
	}
	for id, want := range map[string][]any{
		"ADMIN":  {s.URL + "/000000000000/bills-1", s.URL + "/000000000000/orders-1", s.URL + "/000000000000/orders-2"},
		"ORDERS": {s.URL + "/000000000000/orders-1", s.URL + "/000000000000/orders-2"},
	} {
		_, out := signedCall(s, id, "ListQueues", object{})
		if diff := cmp.Diff(want, out["QueueUrls"]); diff != "" {
			t.Errorf("ListQueues of %s: %s", id, diff)
		}
	}
	if _, out := signedCall(s, "ORDERS", "ListQueues", object{"QueueNamePrefix": "bills"}); out["QueueUrls"] != nil {
		t.Errorf("ListQueues of a prefix: %v", out)
	}
}

func TestActionsOfAKey(t *testing.T) {
	t.Parallel()
	s := authStack(t, nil)
	_, created := signedCall(s, "ADMIN", "CreateQueue", object{"QueueName": "q"})
	q := teststack.Text(created["QueueUrl"])
	if got, _ := signedCall(s, "SENDER", "SendMessageBatch", object{"QueueUrl": q, "Entries": []object{{"Id": "a", "MessageBody": "x"}}}); got.Status != 200 {
		t.Errorf("SendMessageBatch: %d %s", got.Status, got.Body)
	}
	for _, action := range []string{"ReceiveMessage", "ListQueues", "PurgeQueue"} {
		got, out := signedCall(s, "SENDER", action, object{"QueueUrl": q})
		if got.Status != 403 || teststack.Text(out["message"]) != "Access to the resource "+s.URL+"/ is denied." {
			t.Errorf("%s: %d %s", action, got.Status, got.Body)
		}
	}
}

// A key whose list is empty may do nothing.
func TestEmptyListsAllowNothing(t *testing.T) {
	t.Parallel()
	s := authStack(t, nil)
	signedCall(s, "ADMIN", "CreateQueue", object{"QueueName": "q"})
	for _, id := range []string{"NOTHING", "IDLE"} {
		for _, action := range []string{"CreateQueue", "GetQueueUrl", "DeleteQueue"} {
			got, _ := signedCall(s, id, action, object{"QueueName": "q", "QueueUrl": s.URL + "/000000000000/q"})
			if got.Status != 403 || !bytes.Contains(got.Body, []byte("AccessDenied")) {
				t.Errorf("%s by %s: %d %s", action, id, got.Status, got.Body)
			}
		}
	}
}

// Work done on a caller's behalf needs the caller's permission: to send to the
// target of a RedrivePolicy, to receive, delete and send for a move task, and to
// create a queue by using it.
func TestPermissionsOfEachOperation(t *testing.T) {
	t.Parallel()
	s := authStack(t, func(o *gateway.Options) { o.AutoCreateQueues = true })
	arn := func(name string) string { return "arn:aws:sqs:us-east-1:000000000000:" + name }
	redrive := func(target string) object {
		return object{"RedrivePolicy": `{"deadLetterTargetArn":"` + arn(target) + `","maxReceiveCount":1}`}
	}
	for _, name := range []string{"orders-dead", "bills-dead", "orders-1", "bills-1"} {
		signedCall(s, "ADMIN", "CreateQueue", object{"QueueName": name})
	}
	for _, tt := range []struct {
		id, action string
		params     object
		status     int
		says       string
	}{
		{"ORDERS", "SetQueueAttributes", object{"QueueUrl": "orders-1", "Attributes": redrive("bills-dead")}, 403, arn("bills-dead")},
		{"ORDERS", "SetQueueAttributes", object{"QueueUrl": "orders-1", "Attributes": redrive("bills-none")}, 403, arn("bills-none")},
		{"ORDERS", "CreateQueue", object{"QueueName": "orders-2", "Attributes": redrive("bills-dead")}, 403, arn("bills-dead")},
		{"ORDERS", "SetQueueAttributes", object{"QueueUrl": "orders-1", "Attributes": redrive("orders-dead")}, 200, ""},
		{"ADMIN", "SetQueueAttributes", object{"QueueUrl": "bills-1", "Attributes": redrive("bills-dead")}, 200, ""},

		{"MOVER", "StartMessageMoveTask", object{"SourceArn": arn("orders-dead")}, 403, arn("orders-dead")},
		{"ORDERS", "StartMessageMoveTask", object{"SourceArn": arn("orders-dead"), "DestinationArn": arn("bills-1")}, 403, "bills-1"},
		{"ORDERS", "StartMessageMoveTask", object{"SourceArn": arn("orders-dead")}, 200, ""},
		{"ADMIN", "SetQueueAttributes", object{"QueueUrl": "bills-1", "Attributes": redrive("orders-dead")}, 200, ""},
		{"ORDERS", "StartMessageMoveTask", object{"SourceArn": arn("orders-dead")}, 403, "a queue that uses orders-dead as its dead-letter queue"},

		{"SENDER", "SendMessage", object{"QueueUrl": "new", "MessageBody": "x"}, 400, "QueueDoesNotExist"},
		{"ORDERS", "SendMessage", object{"QueueUrl": "orders-new", "MessageBody": "x"}, 200, ""},
	} {
		got, err := s.Do(t.Context(), as(s, tt.id, s.Request(tt.action, tt.params), time.Now()))
		testcheck.Must(t, err)
		if got.Status != tt.status || !bytes.Contains(got.Body, []byte(tt.says)) {
			t.Errorf("%s by %s with %v: %d %s, want %d with %q", tt.action, tt.id, tt.params, got.Status, got.Body, tt.status, tt.says)
		}
	}
}

// A presigned link works as a bare GET, and for nothing else.
func TestPresignedLink(t *testing.T) {
	t.Parallel()
	s := authStack(t, nil)
	signedCall(s, "ADMIN", "CreateQueue", object{"QueueName": "q"})
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+"/000000000000/q?Action=SendMessage&MessageBody=a+b%21&X-Amz-Expires=60", http.NoBody)
	testcheck.Must(t, err)
	c := aws.Credentials{AccessKeyID: "ADMIN", SecretAccessKey: "hush-admin", SessionToken: "a/b+c="}
	link, _, err := awsv4.NewSigner().PresignHTTP(t.Context(), c, r, teststack.PayloadHash(r), "sqs", "eu-west-3", time.Now().Add(-50*time.Second))
	testcheck.Must(t, err)
	get := func(link string) teststack.Response {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, link, http.NoBody)
		testcheck.Must(t, err)
		got, err := s.Do(t.Context(), r)
		testcheck.Must(t, err)
		return got
	}
	if got := get(link); got.Status != 200 || !bytes.Contains(got.Body, []byte("<MessageId>")) {
		t.Errorf("%d %s", got.Status, got.Body)
	}
	for _, change := range [][2]string{{"Action=SendMessage", "Action=PurgeQueue"}, {"/q?", "/r?"}, {"Expires=60", "Expires=61"}} {
		if got := get(strings.Replace(link, change[0], change[1], 1)); got.Status != 403 || !bytes.Contains(got.Body, []byte("SignatureDoesNotMatch")) {
			t.Errorf("with %s: %d %s", change[1], got.Status, got.Body)
		}
	}
}
