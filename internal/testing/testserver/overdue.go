package testserver

import (
	"time"

	"sqsgate/topicd"
)

// OverdueLimits returns how long a gateway may keep a call open that gets no response. The limits for the waits
// that a quota can explain are those of docs/ydb-connection.md#timeouts, with the time of one probe to spare.
func OverdueLimits(other time.Duration) topicd.OverdueLimits {
	return topicd.OverdueLimits{Read: 75 * time.Second, WriteOpening: 85 * time.Second, Other: other}
}
