package gateway_test

import (
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/google/go-cmp/cmp"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"sqsgate/gateway"
	"sqsgate/internal/testcheck"
	"sqsgate/internal/tracing"
)

// collector is a fake OTLP/HTTP collector, and a tracer that exports to it.
type collector struct {
	t      *testing.T
	tracer *tracing.Tracer

	mu    sync.Mutex
	raw   []byte
	spans []*tracepb.Span
}

func newCollector(t *testing.T, ratio float64) *collector {
	t.Helper()
	c := &collector{t: t}
	web := httptest.NewServer(c)
	t.Cleanup(web.Close)
	var err error
	c.tracer, err = tracing.New(t.Context(), tracing.Options{Endpoint: web.URL, SampleRatio: ratio})
	testcheck.Must(t, err)
	t.Cleanup(c.tracer.Close)
	return c
}

func (c *collector) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // The tracer was closed.
	}
	var data tracepb.TracesData // It has the wire format of an export request.
	if err := proto.Unmarshal(body, &data); err != nil || r.URL.Path != "/v1/traces" {
		c.t.Errorf("export to %s: %v", r.URL.Path, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.raw = append(c.raw, body...)
	for _, resource := range data.GetResourceSpans() {
		for _, scope := range resource.GetScopeSpans() {
			c.spans = append(c.spans, scope.GetSpans()...)
		}
	}
}

// tracedRequest summarizes the spans of one request.
type tracedRequest struct {
	Parent     string // trace ID and span ID; empty for a root span
	Attributes map[string]string
	Links      []string // trace ID, span ID and message ID
	Children   []string // name and attribute values
}

// await returns the first request span with the given name. Its children are exported before it.
func (c *collector) await(name string) (got tracedRequest) {
	c.t.Helper()
	var spans []*tracepb.Span
	at := -1
	testcheck.EventuallySucceeds(c.t, 20*time.Second, "the export", func() error {
		c.mu.Lock()
		spans = c.spans
		c.mu.Unlock()
		at = slices.IndexFunc(spans, func(s *tracepb.Span) bool { return s.GetName() == name })
		if at < 0 {
			return fmt.Errorf("no span %q among %v", name, spans)
		}
		return nil
	})
	span := spans[at]
	if len(span.GetParentSpanId()) > 0 {
		got.Parent = hex.EncodeToString(span.GetTraceId()) + "-" + hex.EncodeToString(span.GetParentSpanId())
	}
	got.Attributes = spanAttributes(span.GetAttributes())
	for _, l := range span.GetLinks() {
		got.Links = append(got.Links, hex.EncodeToString(l.GetTraceId())+"-"+hex.EncodeToString(l.GetSpanId())+" "+spanAttributes(l.GetAttributes())["messaging.message.id"])
	}
	for _, s := range spans {
		if !slices.Equal(s.GetParentSpanId(), span.GetSpanId()) || s.GetName() == "catalog lookup" { // That span depends on timing.
			continue
		}
		if s.GetStartTimeUnixNano() < span.GetStartTimeUnixNano() || s.GetEndTimeUnixNano() > span.GetEndTimeUnixNano() {
			c.t.Errorf("%s is not within %s", s.GetName(), name)
		}
		a := spanAttributes(s.GetAttributes())
		got.Children = append(got.Children, strings.TrimSpace(s.GetName()+" "+a["sqsgate.peer"]+a["error.type"]))
	}
	return got
}

// spanAttributes returns the attributes that are strings or lists of strings, except the random request ID.
func spanAttributes(list []*commonpb.KeyValue) map[string]string {
	all := map[string]string{}
	for _, a := range list {
		value := a.GetValue().GetStringValue()
		for _, item := range a.GetValue().GetArrayValue().GetValues() {
			value = strings.TrimSpace(value + " " + item.GetStringValue())
		}
		if value != "" && a.GetKey() != "aws.request_id" {
			all[a.GetKey()] = value
		}
	}
	return all
}

func withHeader(name, value string) func(*sqs.Options) {
	return sqs.WithAPIOptions(smithyhttp.SetHeaderValue(name, value))
}

func TestTracesLinkReceivesToSends(t *testing.T) {
	t.Parallel()
	const (
		caller   = "11111111111111111111111111111111-1111111111111111"
		producer = "22222222222222222222222222222222-2222222222222222"
		xray     = "33333333333333333333333333333333-3333333333333333"
		header   = "Root=1-33333333-333333333333333333333333;Parent=3333333333333333;Sampled=1"
		body     = "a confidential body"
	)
	c := newCollector(t, 0) // Only the contexts below cause traces.
	p := parts{gateway: func(o *gateway.Options) { o.Tracer = c.tracer }}

	// The requests run in virtual time, because a FIFO receive waits only briefly for the rest of a group.
	var ids []string
	var handle string
	inBubble(t, p, func(t *testing.T, s *stack) {
		client := sqs.New(sqs.Options{
			BaseEndpoint: &s.url, Region: "us-east-1", HTTPClient: s.client,
			Credentials: credentials.NewStaticCredentialsProvider("AKID", "secret", "a session token"),
		})
		ctx := t.Context()
		orders := s.create("orders.fifo", object{"FifoQueue": "true"}) // FIFO fixes the order of the links.
		attribute := map[string]types.MessageAttributeValue{"traceparent": {DataType: aws.String("String"), StringValue: aws.String("00-" + producer + "-01")}}
		entry := func(id string) types.SendMessageBatchRequestEntry {
			return types.SendMessageBatchRequestEntry{Id: &id, MessageBody: aws.String(body), MessageGroupId: aws.String("g"), MessageDeduplicationId: &id}
		}
		entries := []types.SendMessageBatchRequestEntry{entry("system"), entry("plain")}
		entries[0].MessageSystemAttributes = map[string]types.MessageSystemAttributeValue{"AWSTraceHeader": {DataType: aws.String("String"), StringValue: aws.String(header)}}

		one, err := client.SendMessage(ctx, &sqs.SendMessageInput{
			QueueUrl: &orders, MessageBody: aws.String(body), MessageGroupId: aws.String("g"), MessageDeduplicationId: aws.String("one"), MessageAttributes: attribute,
		})
		testcheck.Must(t, err)
		batch, err := client.SendMessageBatch(ctx, &sqs.SendMessageBatchInput{QueueUrl: &orders, Entries: entries}, withHeader("traceparent", "00-"+caller+"-01"))
		testcheck.Must(t, err)
		ids = []string{*one.MessageId, *batch.Successful[0].MessageId, *batch.Successful[1].MessageId}
		got, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
			QueueUrl: &orders, MaxNumberOfMessages: 10, WaitTimeSeconds: 5,
			MessageAttributeNames: []string{"All"}, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"AWSTraceHeader"},
		})
		testcheck.Must(t, err)
		messages := got.Messages
		if len(messages) != 3 {
			t.Fatalf("received %d messages, want 3", len(messages))
		}
		if m := messages; len(m[0].Attributes) != 0 || *m[0].MD5OfMessageAttributes != *one.MD5OfMessageAttributes ||
			m[1].Attributes["AWSTraceHeader"] != header || len(m[2].Attributes)+len(m[2].MessageAttributes) != 0 {
			t.Errorf("tracing changed the messages: %+v", m)
		}
		handle = *messages[0].ReceiptHandle
		_, err = client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: &orders, ReceiptHandle: &handle}, withHeader("X-Amzn-Trace-Id", header))
		testcheck.Must(t, err)
		if _, err = client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{QueueUrl: &orders, ReceiptHandle: aws.String(body), VisibilityTimeout: 1},
			withHeader("X-Amzn-Trace-Id", header)); err == nil {
			t.Error("an invalid receipt handle was accepted")
		}
	})

	attributes := func(action, kind, key, value string) map[string]string {
		all := map[string]string{"messaging.system": "aws_sqs", "messaging.destination.name": "orders.fifo", "messaging.operation.name": action, "messaging.operation.type": kind}
		if key != "" {
			all[key] = value
		}
		return all
	}
	sending := []string{"consumer deduplicate", "topic write"}
	for _, want := range []tracedRequest{
		{producer, attributes("SendMessage", "send", "messaging.message.id", ids[0]), []string{producer + " " + ids[0]}, sending},
		{caller, attributes("SendMessageBatch", "send", "sqsgate.message.ids", ids[1]+" "+ids[2]), []string{xray + " " + ids[1]}, sending},
		{"", attributes("ReceiveMessage", "receive", "sqsgate.message.ids", strings.Join(ids, " ")), []string{producer + " " + ids[0], xray + " " + ids[1]}, []string{"consumer receive"}},
		{xray, attributes("DeleteMessage", "settle", "", ""), nil, []string{"consumer delete"}},
		{xray, attributes("ChangeMessageVisibility", "settle", "error.type", "ReceiptHandleIsInvalid"), nil, []string{"consumer visibility ReceiptHandleIsInvalid"}},
	} {
		name := want.Attributes["messaging.operation.name"] + " orders.fifo"
		if diff := cmp.Diff(want, c.await(name)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, unwanted := range []string{body, "a session token", handle, "CreateQueue"} {
		if strings.Contains(string(c.raw), unwanted) {
			t.Errorf("the export contains %q", unwanted)
		}
	}
}

func TestTracesShowWaitsForPeers(t *testing.T) {
	t.Parallel()
	c := newCollector(t, 1)
	f := (&fleet{t: t, tracer: c.tracer}).open([]string{"a", "b"})
	orders := f.all[0].create("orders", nil)
	home, others := f.home("orders")
	others[0].call("SendMessage", object{"QueueUrl": orders, "MessageBody": "m"})
	if got := others[0].messages(orders, nil); len(got) != 1 {
		t.Fatalf("received %v", got)
	}
	for name, want := range map[string][]string{
		"CreateQueue orders":    {"catalog change", "peer catalog"},
		"SendMessage orders":    {"topic write"},
		"ReceiveMessage orders": {"peer receive " + home.name},
	} {
		if got := c.await(name).Children; !slices.Equal(got, want) {
			t.Errorf("%s has children %q, want %q", name, got, want)
		}
	}
}
