package testenv

import (
	"os"
	"testing"
)

func TestOnlyTheDevelopersSettingsAreHidden(t *testing.T) {
	const own = "the developer's value"

	for _, c := range []struct{ name, want, wantForCluster string }{
		{"OTEL_EXPORTER_OTLP_COMPRESSION", "", ""},
		{"AWS_ENDPOINT_URL_SQS", "", ""},
		{"AWS_CONFIG_FILE", os.DevNull, os.DevNull},
		{"AWS_SHARED_CREDENTIALS_FILE", os.DevNull, os.DevNull},
		{"AWS_EC2_METADATA_DISABLED", "true", "true"},
		{"YDB_ACCESS_TOKEN_CREDENTIALS", "", own},
		{"SQSGATE_YDB_USER", "", own},
		{"SQSGATE_BIN", own, own},
		{"SQSGATE_HISTORIES", own, own},
		{"SQSGATE_E2E_GATEWAYS", own, own},
		{"SQSGATE_TEST_CHANGEFEED", own, own},
		{"HTTPS_PROXY", own, own},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv(c.name, own)
			Isolate()
			if got := os.Getenv(c.name); got != c.want {
				t.Errorf("after Isolate: got %q, want %q", got, c.want)
			}

			t.Setenv(c.name, own)
			IsolateExceptCluster()
			if got := os.Getenv(c.name); got != c.wantForCluster {
				t.Errorf("after IsolateExceptCluster: got %q, want %q", got, c.wantForCluster)
			}
		})
	}
}
