package testenv

import (
	"os"
	"slices"
	"strings"
)

// Isolate hides the developer's settings for sqsgate, YDB, AWS and OpenTelemetry from the process, and so from
// those that it starts. They name real services, or change what a test expects. Call it in TestMain.
//
// Proxy variables stay, because a test may run the go command, which may have to download modules. Go's clients
// use no proxy for a loopback address. A test that starts any other client must exempt that address.
//
// e2e/environment.sh and e2e/npm/environment.mjs do the same for the suites that cannot import this package.
func Isolate() {
	unset("SQSGATE_", "YDB_")
	IsolateExceptCluster()
}

// IsolateExceptCluster is Isolate for a test of a real cluster. It keeps the settings for sqsgate and YDB, which
// have the cluster's credentials.
func IsolateExceptCluster() {
	unset("AWS_", "OTEL_")

	// Without these variables, the AWS SDKs and the AWS CLI read ~/.aws and ask the instance metadata service.
	// Setenv fails only for an invalid name.
	_ = os.Setenv("AWS_CONFIG_FILE", os.DevNull)
	_ = os.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	_ = os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
}

// unset removes the variables that have one of the prefixes, except those that control the tests.
func unset(prefixes ...string) {
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		if hasPrefix(name, prefixes...) && !controlsTests(name) {
			_ = os.Unsetenv(name) // It fails only for an invalid name.
		}
	}
}

func controlsTests(name string) bool {
	return name == "SQSGATE_BIN" || name == "SQSGATE_HISTORIES" || hasPrefix(name, "SQSGATE_E2E_", "SQSGATE_TEST_")
}

func hasPrefix(name string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}
