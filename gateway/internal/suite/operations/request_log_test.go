package operations_test

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// Each request produces one log line, without message contents, and one metric sample.
func TestOneLineARequest(t *testing.T) {
	t.Parallel()
	var log testcheck.Log
	metrics := prometheus.NewRegistry()
	s := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) {
		o.Logger = slog.New(slog.NewJSONHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		o.Registerer = metrics
	}})
	q := s.CreateQueue("orders", nil)
	s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "confidential"})
	s.Receive(q, nil)
	s.ErrorCode("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": "confidential"})

	text := log.String()
	if strings.Contains(text, "confidential") {
		t.Errorf("the log repeats what clients sent:\n%s", text)
	}
	var got []object
	for line := range strings.Lines(text) {
		var o object
		testcheck.Must(t, json.Unmarshal([]byte(line), &o))
		if o["msg"] == "request" {
			got = append(got, o)
		}
	}
	if len(got) != 4 {
		t.Fatalf("%d lines for 4 requests:\n%s", len(got), text)
	}
	send, rejected := got[1], got[3]
	if send["action"] != "SendMessage" || send["queue"] != "orders" || send["status"] != 200.0 || send["messages"] != 1.0 || send["protocol"] != "json" || send["request_id"] == "" {
		t.Errorf("line of a send: %v", send)
	}
	if rejected["code"] != "ReceiptHandleIsInvalid" || rejected["status"] != 400.0 || rejected["cause"] != nil {
		t.Errorf("line of a refused delete: %v", rejected)
	}
	families, err := metrics.Gather()
	testcheck.Must(t, err)
	counts := map[string]float64{}
	for _, f := range families {
		if f.GetName() != "sqsgate_gateway_requests_total" && f.GetName() != "sqsgate_gateway_messages_total" {
			continue
		}
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			counts[name] = m.GetCounter().GetValue()
		}
	}
	want := map[string]float64{
		"sqsgate_gateway_messages_total SendMessage":                               1,
		"sqsgate_gateway_messages_total ReceiveMessage":                            1,
		"sqsgate_gateway_requests_total CreateQueue OK json":                       1,
		"sqsgate_gateway_requests_total SendMessage OK json":                       1,
		"sqsgate_gateway_requests_total ReceiveMessage OK json":                    1,
		"sqsgate_gateway_requests_total DeleteMessage ReceiptHandleIsInvalid json": 1,
	}
	if diff := cmp.Diff(want, counts); diff != "" {
		t.Errorf("metrics (-want +got):\n%s", diff)
	}
}

// A line does not grow with the name in the request.
func TestLineOfLongName(t *testing.T) {
	t.Parallel()
	var log testcheck.Log
	s := teststack.Serve(t, teststack.Options{Gateway: func(o *gateway.Options) {
		o.Logger = slog.New(slog.NewJSONHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}})
	s.ErrorCode("CreateQueue", object{"QueueName": strings.Repeat("n", 500_000)})
	if text := log.String(); !strings.Contains(text, `"action":"CreateQueue"`) || len(text) > 4096 {
		t.Errorf("%d bytes were logged: %.300s", len(text), text)
	}
}
