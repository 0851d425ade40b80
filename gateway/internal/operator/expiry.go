package operator

import (
	"time"

	"sqsgate/internal/restores"
)

// expiryShare is the fraction of MessageRetentionPeriod after which a message's age causes a warning.
// The alert SqsgateBacklogExpiring uses the same value.
const expiryShare = 0.8

// NearsExpiry reports whether a message has used most of its queue's retention period, which a restore begins again.
// age and period are in seconds.
func NearsExpiry(history restores.History, now time.Time, age float64, period int64) bool {
	sent := now.UnixMilli() - int64(1000*age)
	extension := history.ExpiresAt(sent, 1000*period) - (sent + 1000*period)
	return age-float64(extension)/1000 >= expiryShare*float64(period)
}
