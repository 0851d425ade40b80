package config

import (
	"math"
	"strings"
	"testing"
)

func TestOTLPValidation(t *testing.T) {
	for _, tc := range []struct {
		otlp OTLP
		want string // in the error; empty if valid
	}{
		{OTLP{}, ""},
		{OTLP{Endpoint: "https://collector.example/otlp/v1/traces", SampleRatio: 1}, ""},
		{OTLP{Endpoint: "collector:4318"}, "http:// or https://"},
		{OTLP{Endpoint: "grpc://collector:4317"}, "http:// or https://"},
		{OTLP{Endpoint: "http://:4318"}, "http:// or https://"},
		{OTLP{Endpoint: "http://collector:99999"}, "port"},
		{OTLP{Endpoint: "https://user:hunter2@collector"}, "OTEL_EXPORTER_OTLP_HEADERS"},
		{OTLP{Endpoint: "https://collector?key=hunter2"}, "OTEL_EXPORTER_OTLP_HEADERS"},
		{OTLP{SampleRatio: 5}, "--otlp-sample-ratio"},
		{OTLP{SampleRatio: -0.1}, "--otlp-sample-ratio"},
		{OTLP{SampleRatio: math.NaN()}, "--otlp-sample-ratio"},
	} {
		got := ""
		if err := tc.otlp.validate(); err != nil {
			got = err.Error()
		}
		if (got == "") != (tc.want == "") || !strings.Contains(got, tc.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%+v: got error %q, want %q and no secret", tc.otlp, got, tc.want)
		}
	}
}
