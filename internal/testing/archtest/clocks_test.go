package archtest

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A number from the wall clock has lost the monotonic reading, and is not the server's time. See package clock.
func TestWallClockIsNotConverted(t *testing.T) {
	converted := regexp.MustCompile(`time\.(?:Now\(\)(?:\.Add\([^()]*\))?\.Unix|(?:Since|Until)\((?:time\.Unix|millis\())`)
	checked := []string{"consumer", "gateway", "partition", "topicd"}
	// A session's expiry passes between gateways. The others only show times to a person.
	allowed := []string{"gateway/console/session.go", "gateway/console/format.go", "gateway/console/scaling.go"}

	for _, f := range goFiles(t, withNestedModules) {
		layer, _, _ := strings.Cut(f.path, "/")
		if !slices.Contains(checked, layer) || slices.Contains(allowed, f.path) || strings.HasSuffix(f.path, "_test.go") {
			continue
		}
		if found := converted.Find(f.raw); found != nil {
			t.Errorf("%s has %s; use package internal/clock", f.path, found)
		}
	}
}
