package operations_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"sqsgate/gateway"
	"sqsgate/internal/testing/teststack"
)

func TestSNSRequestMetrics(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	s := teststack.New(t, teststack.Options{Gateway: func(o *gateway.Options) { o.Registerer = registry }})
	topic := s.CallSNS("CreateTopic", teststack.CreateTopicParams("t")...).Text("TopicArn")
	s.CallSNS("Publish", "TopicArn", topic, "Message", "m")
	s.WantSNS(s.SNSRequest("Publish", "TopicArn", topic), "400")
	s.WantSNS(s.SNSRequest("Fly"), "400")
	page := httptest.NewRecorder()
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/", nil))
	for _, want := range []string{
		`sqsgate_gateway_requests_total{action="sns:Publish",code="InvalidParameter",protocol="query"} 1`,
		`sqsgate_gateway_requests_total{action="sns:Publish",code="OK",protocol="query"} 1`,
		`sqsgate_gateway_requests_total{action="unknown",code="InvalidAction",protocol="query"} 1`,
		`sqsgate_gateway_messages_total{action="sns:Publish"} 1`,
	} {
		if !strings.Contains(page.Body.String(), want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}
}
