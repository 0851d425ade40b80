package archtest

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"

	"sqsgate/internal/testing/testcheck"
)

// A second version of a module is downloaded and compiled again, with every package that imports it.
func TestNestedModulesUseTheRootsVersions(t *testing.T) {
	root := requirements(t, ".")
	for _, dir := range []string{"examples", "e2e/ui"} {
		for name, version := range requirements(t, dir) {
			if want, shared := root[name]; shared && version != want {
				t.Errorf("%s/go.mod requires %s %s, but the root module requires %s", dir, name, version, want)
			}
		}
	}
}

// requirements returns the version of each module that the go.mod of a directory requires.
func requirements(t *testing.T, dir string) map[string]string {
	t.Helper()
	name := filepath.Join(moduleRoot(t), dir, "go.mod")
	text, err := os.ReadFile(name)
	testcheck.Must(t, err)
	file, err := modfile.Parse(name, text, nil)
	testcheck.Must(t, err)

	versions := make(map[string]string)
	for _, r := range file.Require {
		versions[r.Mod.Path] = r.Mod.Version
	}
	return versions
}

// A program that only sends should not have to link the server's dependencies.
func TestPublisherLinksOnlyTheAWSSDK(t *testing.T) {
	for _, p := range linkedBy(t, "publisher") {
		host, _, _ := strings.Cut(p, "/")
		standard := !strings.Contains(host, ".") && !within(p, module)
		sdk := within(p, "github.com/aws/aws-sdk-go-v2") || within(p, "github.com/aws/smithy-go")
		if !standard && !sdk && p != module+"/internal/liblog" { // The imports of that package are listed too.
			t.Errorf("publisher links %s, want only the standard library and the AWS SDK", p)
		}
	}
}

// The old SDK is large, so the first `make test` should not have to download and compile it.
func TestOnlyEndToEndTestsUseTheOldSDK(t *testing.T) {
	for _, f := range goFiles(t, thisModule) {
		if bytes.HasPrefix(f.raw, []byte("//go:build e2e")) {
			continue
		}

		s, err := read(f.path, f.raw)
		testcheck.Must(t, err)
		for _, imported := range s.imports {
			if within(imported, "github.com/aws/aws-sdk-go") {
				t.Errorf("%s imports %s without the build tag e2e", f.path, imported)
			}
		}
	}
}
