package topicclient_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// exampleProfileVariable selects the profile of the examples' server.
const exampleProfileVariable = "TOPICCLIENT_EXAMPLE_PROFILE"

// Only the test binary can check an example's output, so this test runs that binary again.
func TestExamplesUnderOtherProfiles(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, profile := range []topicd.Profile{topicd.ProfileCloud, topicd.Profile251} {
		examples := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^Example", "-test.v", "-test.timeout=2m")
		examples.Env = append(os.Environ(), exampleProfileVariable+"="+string(profile))
		if out, err := examples.CombinedOutput(); err != nil || !strings.Contains(string(out), "PASS: ExampleReader_Batches") {
			t.Errorf("%s: %v\n%s", profile, err, out)
		}
	}
}
