//go:build e2e

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sqsgate/internal/testing/testcheck"
)

// The shell would take the first word of an unquoted path for a directory beside the checkout.
func TestDeployRecipesQuoteTheCheckout(t *testing.T) {
	parent, err := filepath.EvalSymlinks(t.TempDir())
	testcheck.Must(t, err)
	neighbor := filepath.Join(parent, "sqsgate")
	checkout := neighbor + " copy"
	testcheck.Must(t, os.MkdirAll(filepath.Join(checkout, "deploy"), 0o700))

	// The variables select the tools that make installs.
	args := []string{
		"--dry-run", "--no-print-directory", "SCREENSHOTS=" + checkout + "/shots", "HELM=.tools/helm/bin/helm",
		"PROMTOOL=.tools/promtool/usr/bin/promtool", "ACTIONLINT=.tools/actionlint", "GORELEASER=.tools/goreleaser/bin/goreleaser",
	}
	for _, name := range []string{"Makefile", "deploy/deploy.mk"} {
		text, err := os.ReadFile(filepath.Join("../..", name))
		testcheck.Must(t, err)
		writeFile(t, filepath.Join(checkout, name), string(text))

		for _, match := range regexp.MustCompile(`(?m)^\.PHONY: (\S+)$`).FindAllStringSubmatch(string(text), -1) {
			if match[1] != "bench-compare" { // It calls make, even in a dry run.
				args = append(args, match[1])
			}
		}
	}

	dryRun := exec.CommandContext(t.Context(), "make", args...)
	dryRun.Dir = checkout
	dryRun.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, err := dryRun.CombinedOutput()
	if err != nil || strings.Contains(string(out), "warning:") || !strings.Contains(string(out), "rm -rf .tools/promtool") {
		t.Fatalf("%v:\n%s", err, out)
	}

	quoted := regexp.MustCompile(`'` + regexp.QuoteMeta(checkout) + `/[^' ]+'`)
	for line := range strings.Lines(string(out)) {
		if strings.Contains(quoted.ReplaceAllString(line, ""), neighbor) {
			t.Errorf("the path is not quoted in %s", line)
		}
	}
}
