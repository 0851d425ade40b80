//go:build e2e

package e2e

import (
	"cmp"
	"os"

	"sqsgate/internal/testserver"
)

// profileFlags returns the flags that make a separate topicd imitate a cluster. SQSGATE_E2E_PROFILE selects the
// profile, and its value "none" runs topicd without one.
func profileFlags() []string {
	profile := cmp.Or(os.Getenv("SQSGATE_E2E_PROFILE"), string(testserver.Profile))
	if profile == "none" {
		return nil
	}
	return []string{"--topicd-profile", profile}
}
