package teststack

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsv4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/audit"
	"sqsgate/internal/testing/testcheck"
)

// secret is the secret of every access key.
const secret = "hush"

// WithKeys returns options with a policy mode, the given access keys, and the key ADMIN, which has every permission.
func WithKeys(t testing.TB, mode string, keys ...sigv4.Key) Options {
	t.Helper()
	return withAccessControl(t, mode, keys)
}

// WithPolicies is like [WithKeys] with two keys. SHOP may use the queues and topics whose names start with "shop", and
// GUEST has no permission of its own. Each change is then applied to the gateway's options.
func WithPolicies(t testing.TB, mode string, changes ...func(*gateway.Options)) Options {
	t.Helper()
	keys := []sigv4.Key{
		{AccessKeyID: "SHOP", Queues: []string{"shop"}, Topics: []string{"shop"}},
		{AccessKeyID: "GUEST", Actions: []string{}},
	}
	return withAccessControl(t, mode, keys, changes...)
}

func withAccessControl(t testing.TB, mode string, keys []sigv4.Key, changes ...func(*gateway.Options)) Options {
	t.Helper()
	keys = append(slices.Clone(keys), sigv4.Key{AccessKeyID: "ADMIN"})
	for i := range keys {
		keys[i].Secret = secret
	}
	verifier, err := sigv4.New(sigv4.Options{OtherServices: []string{"sns"}, Keys: keys})
	testcheck.Must(t, err)

	return Options{Log: new(testcheck.Log), Gateway: func(o *gateway.Options) {
		o.Auth = verifier
		o.Policies = mode
		o.Registerer = prometheus.NewRegistry()
		for _, change := range changes {
			change(o)
		}
	}}
}

// WithoutKeys is a value for [Options.Gateway] that accepts unsigned requests.
func WithoutKeys(o *gateway.Options) { o.Auth = nil }

// EnforcePolicies is a value for [Options.Gateway] that enforces queue and topic policies.
func EnforcePolicies(o *gateway.Options) { o.Policies = "enforce" }

// AnyPrincipal is the principal of a statement that applies to every caller.
const AnyPrincipal = `"*"`

// GuestPrincipal is the principal of the access key GUEST.
const GuestPrincipal = `{"AWS":"arn:aws:iam::000000000000:user/GUEST"}`

// SNSPrincipal is the principal under which SNS delivers messages.
const SNSPrincipal = `{"Service":"sns.amazonaws.com"}`

// Policy returns a policy document with the given statements.
func Policy(statements ...string) string {
	return `{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`
}

// Statement returns a statement of a policy. more has further JSON members, such as a condition.
func Statement(effect, principal, action string, more ...string) string {
	return `{` + strings.Join(append(more, fmt.Sprintf(`"Effect":%q,"Principal":%s,"Action":%q`, effect, principal, action)), ",") + `}`
}

// GrantToTopic returns a statement that lets an SNS topic send to a queue.
func GrantToTopic(topic string) string {
	return Statement("Allow", SNSPrincipal, "sqs:SendMessage", `"Condition":{"ArnEquals":{"aws:SourceArn":"`+TopicARNPrefix+topic+`"}}`)
}

// StoreQueue creates a queue directly in the catalog, without validation or authorization. Any statements replace its
// policy.
func (s *Stack) StoreQueue(queue string, statements ...string) {
	s.T.Helper()
	_, _, err := s.Catalog.Create(s.T.Context(), catalog.CreateRequest{Name: queue})
	testcheck.Must(s.T, err)
	if len(statements) > 0 {
		_, err = s.Catalog.SetAttributes(s.T.Context(), queue, Attributes{"Policy": Policy(statements...)})
		testcheck.Must(s.T, err)
	}
}

// Sign signs a request for the service "sqs" or "sns" with an access key of [WithKeys] or [WithPolicies].
func (s *Stack) Sign(service, key string, r *http.Request) *http.Request {
	s.T.Helper()
	credentials := aws.Credentials{AccessKeyID: key, SecretAccessKey: secret}
	testcheck.Must(s.T, awsv4.NewSigner().SignHTTP(r.Context(), credentials, r, PayloadHash(r), service, "eu-west-3", time.Now()))
	return r
}

// PayloadHash returns the SHA-256 hash of a request's body, as a signature includes it.
func PayloadHash(r *http.Request) string {
	body := []byte(nil)
	if r.GetBody != nil {
		copied, _ := r.GetBody() // cannot fail for a bytes.Reader
		body, _ = io.ReadAll(copied)
	}
	sum := sha256.Sum256(body)
	return hex.EncodeToString(sum[:])
}

// WantAs calls an SQS action with an access key. want is the status, optionally followed by a space and a part of the
// body.
func (s *Stack) WantAs(key, action string, params object, want string) {
	s.T.Helper()
	got, err := s.Do(s.T.Context(), s.Sign("sqs", key, s.Request(action, params)))
	testcheck.Must(s.T, err)
	if status, part, _ := strings.Cut(want, " "); fmt.Sprint(got.Status) != status || !strings.Contains(string(got.Body), part) {
		s.T.Errorf("%s by %s with %v: %d %s, want %s", action, key, params, got.Status, got.Body, want)
	}
}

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
