package archtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Tests are exempt, because they start the embedded server and call it.
func TestLayers(t *testing.T) {
	for _, breach := range breaches(tree(t)) {
		t.Error(breach)
	}
}

// The libraries in the root internal folder serve every layer, and so import none.
func TestSharedPackagesImportNoLayer(t *testing.T) {
	for _, s := range tree(t) {
		if s.test || !within(s.pkg, "internal") || supportsDevelopment(s.pkg) {
			continue
		}
		for _, imported := range s.imports {
			if own, ours := strings.CutPrefix(imported, module+"/"); ours && !within(own, "internal") {
				t.Errorf("%s imports %s", s.path, imported)
			}
		}
	}
}

// The rules detect violations.
func TestLayersBite(t *testing.T) {
	for _, bad := range []source{
		{path: "gateway/x.go", pkg: "gateway", imports: []string{module + "/topicd"}},
		{path: "gateway/wire/x.go", pkg: "gateway/wire", imports: []string{module + "/cmd/sqsgate"}},
		{path: "topicd/store/x.go", pkg: "topicd/store", imports: []string{module + "/codec"}},
		{path: "consumer/lease/x.go", pkg: "consumer/lease", imports: []string{module + "/consumer"}},
		{path: "worker/x.go", pkg: "worker", imports: []string{module + "/consumer"}},
		{path: "gateway/x.go", pkg: "gateway", imports: []string{module + "/worker"}},
		{path: "config/x.go", pkg: "config", imports: []string{module + "/gateway/sns/handler"}},
		{path: "gateway/catalog/x.go", pkg: "gateway/catalog", imports: []string{module + "/gateway/broker"}},
		{path: "gateway/x.go", pkg: "gateway", imports: []string{module + "/internal/testing/testcheck"}},
		{path: "util/x.go", pkg: "util"},
		{path: "gateway/homes/x.go", pkg: "gateway/homes"},
		{path: "cluster/util/x.go", pkg: "cluster/util"},
	} {
		if got := breaches([]source{bad}); len(got) != 1 {
			t.Errorf("%s with %v: breaches %v, want one", bad.path, bad.imports, got)
		}
	}
}

func breaches(sources []source) (found []string) {
	for _, s := range sources {
		if s.test {
			continue
		}
		rule, ok := layerOf(s.pkg)
		if !ok {
			found = append(found, fmt.Sprintf("%s: package %s has no place in the layers", s.path, s.pkg))
			continue
		}
		for _, imported := range s.imports {
			own, ours := strings.CutPrefix(imported, module+"/")
			if ours && !slices.ContainsFunc(rule.may, func(p string) bool { return matchesPattern(own, p) }) {
				found = append(found, fmt.Sprintf("%s imports %s. %s is %s. It may import %s.", s.path, own, rule.folder, rule.is, allowed(rule.may)))
			}
		}
	}
	return found
}

// matchesPattern reports whether an entry of layer.may covers a package. No wildcard covers test support or a tool.
func matchesPattern(pkg, pattern string) bool {
	folder, wildcard := strings.CutSuffix(pattern, "/...")
	return pkg == folder || wildcard && within(pkg, folder) && !supportsDevelopment(pkg)
}

func supportsDevelopment(pkg string) bool {
	return within(pkg, "internal/testing") || within(pkg, "internal/tools")
}

func allowed(may []string) string {
	if len(may) == 0 {
		return "nothing of this module"
	}
	return strings.Join(may, ", ")
}

func layerOf(pkg string) (best layer, ok bool) {
	for _, l := range layers {
		if within(pkg, l.folder) && (!ok || len(l.folder) > len(best.folder)) {
			best, ok = l, true
		}
	}
	if pkg != best.folder && slices.Contains(assemblies, best.folder) {
		return layer{}, false
	}
	return best, ok
}

// Some libraries may be imported only by certain packages.
func TestLibrariesInOnePlace(t *testing.T) {
	rules := []struct {
		library string
		places  []string
	}{
		{"github.com/ydb-platform/ydb-go-sdk", []string{"internal/ydb", "internal/testing/topictest", "cmd/sqsload/internal/topic", "topicclient", "e2e"}}, // the load test's clients are users of the SDK
		{"github.com/ydb-platform/ydb-go-yc", []string{"internal/ydb/cloud"}},
		{"github.com/fullstorydev/grpchan", []string{"internal/ydb/inprocess"}},
		{"github.com/cockroachdb/pebble", []string{"topicd", "e2e", "internal/testing/testgateway", "internal/testing/testserver"}},
		{"github.com/aws", []string{"cmd/sqsload", "cmd/sqsimport", "e2e", "internal/testing/testgateway", "publisher", "worker"}},
		{"github.com/alecthomas/kong", []string{"config", "cmd", "internal/testing/testcluster"}},
		{"github.com/jackc", []string{"topicclient/pgsink"}},
		{"go.opentelemetry.io", []string{"internal/tracing"}},
		{"github.com/gorilla/mux", []string{"gateway"}},
		{"testing", []string{"e2e", "internal/testing"}},
		{module + "/" + gatewayHarness, nil}, // only for tests
		{"log", nil},                         // use log/slog
		{"C", nil},                           // builds without a C compiler
	}
	for _, s := range tree(t) {
		if s.test {
			continue
		}
		for _, imported := range s.imports {
			for _, r := range rules {
				if !within(imported, r.library) || imported == "log/slog" {
					continue
				}
				if !slices.ContainsFunc(r.places, func(p string) bool { return within(s.pkg, p) }) {
					t.Errorf("%s imports %s, which belongs in %v", s.path, imported, r.places)
				}
			}
		}
	}
}

// The pure core has no I/O, clock, goroutines or randomness, so it may import only packages without
// them. That excludes package time. hash/maphash is allowed for hash tables: as with maps, its random
// seeds affect the layout but not the results.
func TestPureCore(t *testing.T) {
	allowed := []string{
		"bytes", "cmp", "container/heap", "crypto/md5", "encoding/binary", "errors", "fmt", "hash", "hash/crc32", "hash/maphash", "iter",
		"maps", "math", "math/big", "math/bits", "slices", "sort", "strconv", "strings", module + "/internal/format",
		module + "/consumer/internal/fairness", module + "/internal/restores/grace",
	}
	found := 0
	for _, s := range tree(t) {
		purePackage := slices.Contains([]string{"consumer/lease", "consumer/internal/fairness", "consumer/internal/topology", "internal/format", "internal/restores/grace"}, s.pkg)
		pure := purePackage || s.path == "partition/map.go" || s.path == "partition/hash.go"
		if s.test || !pure {
			continue
		}
		found++
		for _, imported := range s.imports {
			if !slices.Contains(allowed, imported) {
				t.Errorf("%s imports %s", s.path, imported)
			}
		}
	}
	if found == 0 {
		t.Error("the pure core is not where this test looks for it")
	}
}

// The broker serves every API, so it must know nothing of their transport.
func TestBrokerHasNoHTTP(t *testing.T) {
	for _, s := range tree(t) {
		if s.pkg == "gateway/broker" && slices.ContainsFunc(s.imports, func(p string) bool { return within(p, "net/http") }) {
			t.Errorf("%s imports net/http", s.path)
		}
	}
}
