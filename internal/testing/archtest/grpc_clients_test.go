package archtest

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
)

// By default, a gRPC client waits for a DNS TXT record before it connects, and some DNS servers never respond.
func TestGRPCClientsSkipTheTXTLookup(t *testing.T) {
	createsClient := regexp.MustCompile(`\b(grpc\.(NewClient|Dial|DialContext)|(ydb|sdk)\.Open)\(`)
	// The value is the reason why the file needs no option of its own.
	exempt := map[string]string{
		"internal/ydb/dial.go":           "it has the options of internal/ydb/options.go",
		"internal/ydb/streams.go":        "it has the options of internal/ydb/options.go",
		"internal/ydb/session_driver.go": "it opens no connection",
	}

	for _, f := range goFiles(t, withNestedModules) {
		isTest := strings.HasSuffix(f.path, "_test.go") || within(f.path, gatewayHarness)
		mayCreate := bytes.Contains(f.raw, []byte("grpc.")) || bytes.Contains(f.raw, []byte(".Open(")) // This is much faster.
		if isTest || exempt[f.path] != "" || !mayCreate || !createsClient.Match(f.raw) {
			continue
		}

		if !bytes.Contains(f.raw, []byte("grpc.WithDisableServiceConfig()")) && !bytes.Contains(f.raw, []byte("topicclient.DriverOptions()")) {
			t.Errorf("%s creates a gRPC client without grpc.WithDisableServiceConfig()", f.path)
		}
	}
}
