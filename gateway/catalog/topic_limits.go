package catalog

import (
	"fmt"
	"strings"
	"time"

	"sqsgate/gateway/catalog/internal/replica"
	"sqsgate/internal/ydb"
)

// No YDB cluster accepts more than these values, and some versions reject them without naming the setting. The limits
// are used only to word the error, because the embedded server accepts more. Source: ydb/core/tx/schemeshard,
// MaxPQLifetimeSeconds and MaxPQWriteSpeedPerPartition.
const (
	maxClusterRetention  = 31 * 24 * time.Hour
	maxClusterWriteSpeed = 50 << 20
)

// TopicLimitError is the server's rejection of topic settings that exceed a limit of YDB.
type TopicLimitError struct {
	// Reason names each attribute or flag that is too high, with its limit. Clients may see it.
	Reason string
	// Err is the server's rejection.
	Err error
}

func (e *TopicLimitError) Error() string { return e.Reason + ": " + e.Err.Error() }

// Unwrap returns the server's rejection.
func (e *TopicLimitError) Unwrap() error { return e.Err }

// explainRejection returns a *TopicLimitError if err rejects a request for the topic of e whose retention
// period or write speed exceeds YDB's limit, and otherwise err. A value that was not requested is 0.
func explainRejection(err error, e *replica.Entry, retention time.Duration, writeSpeed int64) error {
	if !ydb.SettingsRejected(err) {
		return err
	}
	var reasons []string
	if retention > maxClusterRetention {
		setting := "the gateway's --topic-retention"
		if _, ok := e.Attributes[attrTopicRetention]; ok {
			setting = attrTopicRetention
		}
		reasons = append(reasons, fmt.Sprintf("%s exceeds YDB's limit of %d seconds (31 days)", setting, maxClusterRetention/time.Second))
	}
	if writeSpeed > maxClusterWriteSpeed {
		reasons = append(reasons, fmt.Sprintf("%s exceeds YDB's limit of %d bytes per second (50 MiB/s)", attrWriteSpeed, maxClusterWriteSpeed))
	}
	if len(reasons) == 0 {
		return err
	}
	return &TopicLimitError{Reason: strings.Join(reasons, ", and "), Err: err}
}
