package topics_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// BenchmarkPublish alternates between SendMessage in the JSON protocol and Publish to a topic without
// subscriptions, with the same 1 KiB message, and reports the ratio of their CPU times. The Query
// protocol escapes more of a JSON document than of plain text.
func BenchmarkPublish(b *testing.B) {
	for name, body := range map[string]string{"letters": strings.Repeat("x", 1024), "json": strings.Repeat(`{"id":"a1 b2c"},`, 1024/16)} {
		b.Run(name, func(b *testing.B) {
			s := teststack.New(b, teststack.Options{})
			s.CallRaw("CreateQueue", `"QueueName":"orders","Attributes":{"YdbPartitionWriteSpeedBytes":"52428800"}`)
			topic := s.CallSNS("CreateTopic", teststack.CreateTopicParams("orders", "YdbPartitionWriteSpeedBytes", "52428800")...).Text("TopicArn")
			quoted, err := json.Marshal(body)
			testcheck.Must(b, err)
			send := `{"QueueUrl":"http://127.0.0.1:9324/000000000000/orders","MessageBody":` + string(quoted) + "}"
			publish := url.Values{"Action": {"Publish"}, "Version": {"2010-03-31"}, "TopicArn": {topic}, "Message": {body}}.Encode()
			post := func(body string, header http.Header) func() {
				return func() {
					r, w := httptest.NewRequestWithContext(b.Context(), http.MethodPost, "/", strings.NewReader(body)), httptest.NewRecorder()
					r.Header = header
					s.Handler.ServeHTTP(w, r)
					if w.Code != http.StatusOK {
						b.Errorf("%d %s", w.Code, w.Body)
					}
				}
			}
			var sending, publishing time.Duration
			for b.Loop() {
				sending += teststack.CPUTime(b, post(send, http.Header{"X-Amz-Target": {"AmazonSQS.SendMessage"}}))
				publishing += teststack.CPUTime(b, post(publish, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}))
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(sending.Microseconds())/float64(b.N*teststack.MeasuredCalls), "send-us")
			b.ReportMetric(float64(publishing)/float64(sending), "publish/send")
		})
	}
}
