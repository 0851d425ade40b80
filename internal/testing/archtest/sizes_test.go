package archtest

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// `make test` skips a marked test, and the other targets select it by a pattern. No target would run a test that those
// patterns miss.
func TestMakefileFindsEveryMarkedTest(t *testing.T) {
	definition := regexp.MustCompile(`(?m)^(?:SLOW|LONG)_CALL := \^(.*)$`)
	definitions := definition.FindAllStringSubmatch(readRootFile(t, "Makefile"), -1)
	if len(definitions) != 2 {
		t.Fatalf("the Makefile has the definitions %q, want SLOW_CALL and LONG_CALL", definitions)
	}
	found := regexp.MustCompile("^(?:" + definitions[0][1] + "|" + definitions[1][1] + ")")
	mark := regexp.MustCompile(`testsize\.(Slow|Long|Large)\(`)

	for _, f := range goFiles(t, thisModule) {
		function := ""
		for line := range strings.Lines(string(f.raw)) {
			if declaration, ok := strings.CutPrefix(line, "func "); ok {
				function, _, _ = strings.Cut(declaration, "(")
			}
			if !strings.Contains(line, "(t") { // Each of the calls passes the test.
				continue
			}
			if !mark.MatchString(line) && !found.MatchString(line) {
				continue
			}

			selectable := strings.HasPrefix(function, "Test") || found.MatchString(function+"(")
			if !selectable || !found.MatchString(line) {
				const remedy = "begin a line of the test with that call, or add the helper to SLOW_CALL"
				t.Errorf("%s: the Makefile misses %s in %s; %s", f.path, strings.TrimSpace(line), function, remedy)
			}
		}
	}
}

func TestReleaseOnlyTestsExist(t *testing.T) {
	var sources []byte
	for _, f := range goFiles(t, thisModule) {
		if path.Dir(f.path) == "e2e" {
			sources = append(sources, f.raw...)
		}
	}

	for line := range strings.Lines(readRootFile(t, "e2e/release-only.txt")) {
		if line == "\n" || strings.HasPrefix(line, "#") {
			continue
		}

		name, _, _ := strings.Cut(strings.TrimPrefix(line, "^"), "$")
		if !strings.HasPrefix(line, "^") || !bytes.Contains(sources, []byte("\nfunc "+name+"(")) {
			t.Errorf("e2e/release-only.txt has %q, want a pattern that begins with ^NAME$ for a test in e2e", line)
		}
	}
}

func readRootFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(moduleRoot(t), name))
	testcheck.Must(t, err)
	return string(text)
}
