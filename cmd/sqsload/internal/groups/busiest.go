package groups

import (
	"fmt"
	"strconv"
)

// Busiest is the load of the busiest group, as the JSON report stores it.
type Busiest struct {
	Share    float64 `json:"share"` // of all messages, from 0 to 1
	Messages float64 `json:"messages_per_second"`
	Bytes    float64 `json:"bytes_per_second"` // as stored; earlier releases counted only the bodies
}

// NewBusiest returns a group's part of a load.
func NewBusiest(share, messagesPerSecond, storedBytes float64) *Busiest {
	messages := share * messagesPerSecond
	return &Busiest{Share: share, Messages: messages, Bytes: messages * storedBytes}
}

// Join returns the busiest group of concurrent loads that have no group in common. It returns nil
// if that of any load is unknown.
func Join(all []*Busiest) *Busiest {
	var busiest Busiest
	total := 0.0
	for _, b := range all {
		if b == nil || b.Share <= 0 {
			return nil
		}

		total += b.Messages / b.Share
		if b.Messages > busiest.Messages {
			busiest = *b
		}
	}

	if total == 0 {
		return nil
	}
	busiest.Share = busiest.Messages / total
	return &busiest
}

// String returns a sentence, or "" for nil.
func (b *Busiest) String() string {
	if b == nil {
		return ""
	}
	return fmt.Sprintf("The busiest group gets %s%% of the messages: %s messages/s and %s.", figure(100*b.Share), figure(b.Messages), ByteRate(b.Bytes))
}

// ByteRate formats bytes per second.
func ByteRate(perSecond float64) string {
	switch {
	case perSecond >= 1<<20:
		return figure(perSecond/(1<<20)) + " MiB/s"
	case perSecond >= 1<<10:
		return figure(perSecond/(1<<10)) + " KiB/s"
	}
	return figure(perSecond) + " bytes/s"
}

// figure keeps three significant digits, or all digits before the point.
func figure(x float64) string {
	if x >= 100 {
		return strconv.FormatFloat(x, 'f', 0, 64)
	}
	return strconv.FormatFloat(x, 'g', 3, 64)
}
