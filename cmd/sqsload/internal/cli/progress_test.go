package cli

import (
	"strings"
	"testing"

	"sqsgate/cmd/sqsload/series"
)

func TestQuietPrintsEachWarningOnce(t *testing.T) {
	var out strings.Builder
	watch := printWarnings(&out)
	for range 2 {
		watch(series.Snapshot{Events: []series.Event{{Label: "kill 1"}, {Label: "warning: x"}}})
	}

	if got := out.String(); got != "warning: x\n" {
		t.Errorf("printed %q", got)
	}
}
