package operator

// expiryShare is the fraction of MessageRetentionPeriod after which a message's age causes a warning.
// The alert SqsgateBacklogExpiring uses the same value.
const expiryShare = 0.8

// NearsExpiry reports whether a message has used most of its queue's retention period. Both arguments are in seconds.
func NearsExpiry(age float64, period int64) bool { return age >= expiryShare*float64(period) }
