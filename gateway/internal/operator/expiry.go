package operator

// expiryShare is the share of the retention period from which the views warn. The alert SqsgateBacklogExpiring has it too.
const expiryShare = 0.8

// NearsExpiry reports whether a message has used most of its queue's retention period. Both arguments are in seconds.
func NearsExpiry(age float64, period int64) bool { return age >= expiryShare*float64(period) }
