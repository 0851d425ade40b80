package client

import (
	"bytes"
	"strings"
	"testing"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
)

func TestBlockedGroupSaysWhyItWaitsForADeadLetter(t *testing.T) {
	for want, g := range map[string]admin.BlockedGroup{
		"waits until its dead-letter queue":  {Reason: admin.BlockedMoving, Message: operator.Message{Moving: true}},
		"queue that cannot store it":         {Reason: admin.BlockedMoving, Message: operator.Message{Moving: true, Stalled: true}},
		"because another queue has rejected": {Reason: admin.BlockedInFlight, Message: operator.Message{Rejected: true}},
	} {
		var out bytes.Buffer
		printGroup(&out, &g)
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}
