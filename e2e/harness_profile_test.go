//go:build e2e

package e2e

import (
	"cmp"
	"os"
	"time"

	"sqsgate/internal/testing/testserver"
)

// clockLead is how far the clock of a separate topicd is ahead of the gateways', and clockOffset is the flag for that.
const (
	clockLead   = 300 * time.Millisecond
	clockOffset = "--topicd-clock-offset=300ms"
)

// profileFlags returns the flags that make a separate topicd imitate a cluster. SQSGATE_E2E_PROFILE selects the
// profile, and its value "none" runs topicd without one. A cluster never has the clock of its gateways.
func profileFlags() []string {
	profile := cmp.Or(os.Getenv("SQSGATE_E2E_PROFILE"), string(testserver.Profile))
	if profile == "none" {
		return []string{clockOffset}
	}
	return []string{"--topicd-profile", profile, clockOffset}
}
