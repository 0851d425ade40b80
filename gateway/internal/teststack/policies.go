package teststack

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsv4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway"
	"sqsgate/gateway/catalog"
	"sqsgate/gateway/movetask"
	"sqsgate/gateway/sigv4"
	"sqsgate/internal/audit"
	"sqsgate/internal/testcheck"
)

// AuditRecords closes an audit log and returns its records.
func AuditRecords(t *testing.T, log *audit.Log, path string) (records []audit.Event) {
	t.Helper()
	testcheck.Must(t, log.Close())
	raw, err := os.ReadFile(path)
	testcheck.Must(t, err)
	for line := range strings.Lines(string(raw)) {
		var e audit.Event
		testcheck.Must(t, json.Unmarshal([]byte(line), &e))
		records = append(records, e)
	}
	return records
}

const (
	OrdersTopic    = "/local/orders"
	LacksPathRight = "403 the missing right is sqs:SendMessage on " + QueuePrefix + "orders,"
)

const LoopingPolicy = `{"deadLetterTargetArn":"` + QueuePrefix + `jobs@dead","maxReceiveCount":1}`

func WithoutKeys(o *gateway.Options) { o.Auth = nil }

const (
	Anyone  = `"*"`
	Guest   = `{"AWS":"arn:aws:iam::000000000000:user/GUEST"}`
	Service = `{"Service":"sns.amazonaws.com"}`
)

// StatementOf returns a statement. more holds further members.
func StatementOf(effect, principal, action string, more ...string) string {
	return `{` + strings.Join(append(more, fmt.Sprintf(`"Effect":%q,"Principal":%s,"Action":%q`, effect, principal, action)), ",") + `}`
}

func AccessPolicy(statements ...string) string {
	return `{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`
}

func GrantToTopic(topic string) string {
	return StatementOf("Allow", Service, "sqs:SendMessage", `"Condition":{"ArnEquals":{"aws:SourceArn":"`+TopicPrefix+topic+`"}}`)
}

func EnforcePolicies(o *gateway.Options) { o.Policies = "enforce" }

// WithPolicies has a key for everything, one for the names that start with shop, and one for nothing.
func WithPolicies(t testing.TB, mode string, change ...func(*gateway.Options)) Parts {
	t.Helper()
	v, err := sigv4.New(sigv4.Options{OtherServices: []string{"sns"}, Keys: []sigv4.Key{
		{AccessKeyID: "ADMIN", Secret: "hush"},
		{AccessKeyID: "SHOP", Secret: "hush", Queues: []string{"shop"}, Topics: []string{"shop"}},
		{AccessKeyID: "GUEST", Secret: "hush", Actions: []string{}},
	}})
	testcheck.Must(t, err)
	return Parts{Log: new(testcheck.Log), Gateway: func(o *gateway.Options) {
		o.Auth = v
		o.Policies = mode
		o.Registerer = prometheus.NewRegistry()
		o.MoveTasks, err = movetask.New(movetask.Options{Catalog: o.Catalog})
		testcheck.Must(t, err)
		for _, f := range change {
			f(o)
		}
	}}
}

// WantAs calls an action with a key, and expects a status and, after a space, a part of the response.
func (s *Stack) WantAs(key, action string, params object, want string) {
	s.T.Helper()
	got, err := s.Send(s.T.Context(), s.SignedFor("sqs", key, s.Request(action, params)))
	testcheck.Must(s.T, err)
	if status, part, _ := strings.Cut(want, " "); fmt.Sprint(got.Status) != status || !strings.Contains(string(got.Body), part) {
		s.T.Errorf("%s by %s with %v: %d %s, want %s", action, key, params, got.Status, got.Body, want)
	}
}

// Store creates a queue, or replaces its policy, without any validation.
func (s *Stack) Store(queue string, statements ...string) {
	s.T.Helper()
	_, _, err := s.Catalog.Create(s.T.Context(), catalog.CreateRequest{Name: queue})
	testcheck.Must(s.T, err)
	if len(statements) > 0 {
		_, err = s.Catalog.SetAttributes(s.T.Context(), queue, Settings{"Policy": AccessPolicy(statements...)})
		testcheck.Must(s.T, err)
	}
}

func SendTo(queue string) object { return object{"QueueUrl": queue, "MessageBody": "m"} }

func ChangeOf(name string, attributes object) object {
	return object{"QueueUrl": name, "Attributes": attributes}
}

func DigestOf(r *http.Request) string {
	body := []byte(nil)
	if r.GetBody != nil {
		copied, _ := r.GetBody() // cannot fail for a bytes.Reader
		body, _ = io.ReadAll(copied)
	}
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:])
}

const WriteSpeed = "YdbPartitionWriteSpeedBytes"

// SNSAuthStack has a key for everything, keys for some queues or SQS actions, and one for the names
// that start with shop.
func SNSAuthStack(t *testing.T, change func(*gateway.Options)) *Stack {
	t.Helper()
	v, err := sigv4.New(sigv4.Options{OtherServices: []string{"sns"}, Keys: []sigv4.Key{
		{AccessKeyID: "ADMIN", Secret: "hush"},
		{AccessKeyID: "QUEUES", Secret: "hush", Queues: []string{"shop"}},
		{AccessKeyID: "SENDER", Secret: "hush", Actions: []string{"SendMessage", "AddPermission"}},
		{AccessKeyID: "SHOP", Secret: "hush", Queues: []string{"shop"}, Topics: []string{"shop"}},
		{AccessKeyID: "SNS", Secret: "hush", Actions: []string{"sns:CreateTopic", "sns:Subscribe", "sns:Publish"}},
		{AccessKeyID: "WORKER", Secret: "hush", Actions: []string{"sns:CreateTopic", "SendMessage", "ReceiveMessage"}},
	}})
	testcheck.Must(t, err)
	return Assemble(t, func(o *gateway.Options) {
		o.Auth = v
		change(o)
	})
}

func (s *Stack) SignedFor(service, key string, r *http.Request) *http.Request {
	s.T.Helper()
	testcheck.Must(s.T, awsv4.NewSigner().SignHTTP(r.Context(), aws.Credentials{AccessKeyID: key, SecretAccessKey: "hush"}, r, DigestOf(r), service, "eu-west-3", time.Now()))
	return r
}

func (s *Stack) SNSAs(key, action string, params ...string) *http.Request {
	s.T.Helper()
	return s.SignedFor("sns", key, s.SNSRequest(action, params...))
}

// WithKeys configures a gateway with a policy mode, the given keys, and the key ADMIN, which has every right.
func WithKeys(t *testing.T, mode string, keys ...sigv4.Key) Parts {
	t.Helper()
	keys = append(keys, sigv4.Key{AccessKeyID: "ADMIN"})
	for i := range keys {
		keys[i].Secret = "hush"
	}
	v, err := sigv4.New(sigv4.Options{OtherServices: []string{"sns"}, Keys: keys})
	testcheck.Must(t, err)
	return WithPolicies(t, mode, func(o *gateway.Options) { o.Auth = v })
}
