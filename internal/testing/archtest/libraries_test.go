package archtest

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// knownImports has the direct and indirect imports of each package of the module, once linkedBy has listed them.
var knownImports = map[string][]string{}

// linkedBy returns the import paths of all packages that the package in a folder imports, also indirectly.
func linkedBy(t *testing.T, dir string) []string {
	t.Helper()
	if len(knownImports) == 0 {
		list := exec.CommandContext(t.Context(), "go", "list", "-buildvcs=false", "-f", `{{.ImportPath}} {{join .Deps " "}}`, "./...")
		list.Dir = moduleRoot(t)
		list.Stderr = t.Output()
		out, err := list.Output()
		testcheck.Must(t, err)

		for line := range strings.Lines(string(out)) {
			paths := strings.Fields(line)
			knownImports[paths[0]] = paths[1:]
		}
	}

	linked := knownImports[module+"/"+dir]
	if len(linked) == 0 {
		t.Fatalf("found no imports of %s", dir)
	}
	return linked
}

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
		linked := linkedBy(t, library)
		links := func(root string) bool {
			return slices.ContainsFunc(linked, func(p string) bool { return within(p, root) })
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
		linked := linkedBy(t, pkg)
		if got := slices.ContainsFunc(linked, func(p string) bool { return within(p, "github.com/jackc") }); got != want {
			t.Errorf("%s links pgx: got %t, want %t", pkg, got, want)
		}
	}
}
