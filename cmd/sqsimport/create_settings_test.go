package main

import (
	"testing"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

func TestMoveToADatabaseThatRejectsSettings(t *testing.T) {
	testsize.Slow(t)
	from := newServer(t, "")
	from.create("fast", values{"YdbPartitionWriteSpeedBytes": "4194304", "YdbTopicRetentionSeconds": "7200"})
	from.create("long", values{"YdbTopicRetentionSeconds": "259200"})
	to := newServerWith(t, gateway.Options{Conn: testserver.Start(t, topicd.Options{Profile: topicd.ProfileCloud}).Conn})

	_, notes, err := moveMessages(t.Context(), from, to)
	wantNotes(t, notes, `"fast": YdbPartitionWriteSpeedBytes = 4194304 is left out`)
	wantError(t, err, "does not lower a retention period (YdbTopicRetentionSeconds = 259200); create the queue at the target")

	to.create("long", values{"YdbTopicRetentionSeconds": "86400", "MessageRetentionPeriod": "60"})
	_, notes, err = moveMessages(t.Context(), from, to)
	testcheck.Must(t, err)
	wantNotes(t, notes, "YdbTopicRetentionSeconds is 86400 at the target, but 259200", "MessageRetentionPeriod is 60 at the target, but 345600")

	// The queue was empty, so no comparison of topics has left an attribute.
	plan, _ := to.save()
	wantSame(t, "the attributes", plan.Find("fast").Attributes, values{"YdbTopicRetentionSeconds": "7200"})
}
