package operations_test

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

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"sqsgate/internal/testing/testcheck"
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
