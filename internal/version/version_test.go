package version

import (
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

func TestName(t *testing.T) {
	for stamped, want := range map[string]string{
		"":                                   development,
		"(devel)":                            development,
		"v0.0.0-20261227043000-0123456789ab": development,
		"v0.0.0-20261227043000-0123456789ab+dirty":  development,
		"v0.4.1-0.20261227043000-0123456789ab":      development, // a commit after a tag
		"v0.5.0-rc.1.0.20261227043000-0123456789ab": development,
		"v0.5.0":       "v0.5.0",
		"v0.5.0+dirty": "v0.5.0+dirty",
		"v0.5.0-rc.1":  "v0.5.0-rc.1",
	} {
		if got := name(&debug.BuildInfo{Main: debug.Module{Version: stamped}}); got != want {
			t.Errorf("stamped with %q: version %q, want %q", stamped, got, want)
		}
	}
}

func TestCommit(t *testing.T) {
	revision := debug.BuildSetting{Key: "vcs.revision", Value: "abc"}
	for want, settings := range map[string][]debug.BuildSetting{
		"unknown":          nil,
		"abc":              {revision, {Key: "vcs.modified", Value: "false"}},
		"abc with changes": {revision, {Key: "vcs.modified", Value: "true"}},
	} {
		if got := commit(&debug.BuildInfo{Settings: settings}); got != want {
			t.Errorf("%v: commit %q, want %q", settings, got, want)
		}
	}
}

// The packages and the Helm chart have the version of the programs.
func TestDeploymentFilesAgree(t *testing.T) {
	for _, want := range []struct{ file, line string }{
		{"deploy/deploy.mk", "DEVELOPMENT = " + development},
		{"deploy/helm/sqsgate/Chart.yaml", "version: " + development},
		{"deploy/helm/sqsgate/Chart.yaml", "appVersion: " + development},
	} {
		text, err := os.ReadFile("../../" + want.file)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(strings.Split(string(text), "\n"), want.line) {
			t.Errorf("%s lacks the line %q", want.file, want.line)
		}
	}
}
