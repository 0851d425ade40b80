package archtest

import (
	"slices"
	"testing"
)

// An application links everything that a library imports, also indirectly. The rule for publisher is stricter; see
// TestPublisherLinksOnlyTheAWSSDK.
func TestClientLibrariesLinkOnlyWhatTheyNeed(t *testing.T) {
	const ydbSDK = "github.com/ydb-platform/ydb-go-sdk"
	server := []string{module + "/topicd", module + "/consumer", module + "/config", module + "/gateway", "github.com/cockroachdb/pebble", "testing"}
	withoutYDB := append([]string{"github.com/ydb-platform", "google.golang.org/grpc"}, server...)

	// Importing expvar or net/http/pprof registers handlers on http.DefaultServeMux.
	for library, forbidden := range map[string][]string{
		"worker":      append([]string{"expvar", "net/http/pprof"}, withoutYDB...),
		"codec":       append([]string{"expvar", "net/http/pprof"}, withoutYDB...),
		"publisher":   {"expvar", "net/http/pprof"},
		"topicclient": append([]string{"github.com/aws", "github.com/fullstorydev/grpchan", "github.com/yandex-cloud", "github.com/ydb-platform/ydb-go-yc-metadata", "expvar", "net/http/pprof"}, server...),
	} {
		linked := newLoader(t, moduleRoot(t), "./"+library).packages
		links := func(root string) bool {
			return slices.ContainsFunc(linked, func(p *listedPackage) bool { return within(p.ImportPath, root) })
		}
		for _, root := range forbidden {
			if links(root) {
				t.Errorf("%s links %s", library, root)
			}
		}
		if library == "topicclient" && !links(ydbSDK) {
			t.Errorf("the test does not find %s among the dependencies of %s", ydbSDK, library)
		}
	}
}

// Only the users of package pgsink need a PostgreSQL driver.
func TestNothingElseLinksPgx(t *testing.T) {
	for pkg, want := range map[string]bool{"cmd/sqsgate": false, "cmd/sqsimport": false, "cmd/sqsload": false, "topicclient": false, "worker": false, "topicclient/pgsink": true} {
		linked := newLoader(t, moduleRoot(t), "./"+pkg).packages
		if got := slices.ContainsFunc(linked, func(p *listedPackage) bool { return within(p.ImportPath, "github.com/jackc") }); got != want {
			t.Errorf("%s links pgx: got %t, want %t", pkg, got, want)
		}
	}
}
