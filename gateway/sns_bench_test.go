package gateway_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testcheck"
)

// BenchmarkPublish alternates between SendMessage in the JSON protocol and Publish to a topic without
// subscriptions, with the same 1 KiB message, and reports the ratio of their CPU times. The Query
// protocol escapes more of a JSON document than of plain text.
func BenchmarkPublish(b *testing.B) {
	for name, body := range map[string]string{"letters": strings.Repeat("x", benchBody), "json": strings.Repeat(`{"id":"a1 b2c"},`, benchBody/16)} {
		b.Run(name, func(b *testing.B) {
			s := assemble(b, nil)
			s.handle("CreateQueue", `"QueueName":"orders","Attributes":{"YdbPartitionWriteSpeedBytes":"52428800"}`)
			topic := s.sns("CreateTopic", newTopic("orders", "YdbPartitionWriteSpeedBytes", "52428800")...).text("TopicArn")
			quoted, err := json.Marshal(body)
			testcheck.Must(b, err)
			send := "{" + ordersURL + `,"MessageBody":` + string(quoted) + "}"
			publish := url.Values{"Action": {"Publish"}, "Version": {"2010-03-31"}, "TopicArn": {topic}, "Message": {body}}.Encode()
			post := func(body string, header http.Header) func() {
				return func() {
					r, w := httptest.NewRequestWithContext(b.Context(), http.MethodPost, "/", strings.NewReader(body)), httptest.NewRecorder()
					r.Header = header
					s.handler.ServeHTTP(w, r)
					if w.Code != http.StatusOK {
						b.Errorf("%d %s", w.Code, w.Body)
					}
				}
			}
			var sending, publishing time.Duration
			for b.Loop() {
				sending += cpuTime(b, post(send, http.Header{"X-Amz-Target": {"AmazonSQS.SendMessage"}}))
				publishing += cpuTime(b, post(publish, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}))
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(sending.Microseconds())/float64(b.N*benchCallers*benchCalls), "send-us")
			b.ReportMetric(float64(publishing)/float64(sending), "publish/send")
		})
	}
}
