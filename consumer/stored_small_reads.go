package consumer

import (
	"time"

	"sqsgate/internal/ydb"
)

// A read never costs more than the bytes from its offset to the partition's end. This file bounds those bytes, so that a
// count under Spec.SparesReads can still be exact if it takes almost none of the read quota.

const (
	// smallReadMessages limits the cost of a read if the server's sums of written bytes, which are estimates, are too low.
	smallReadMessages = 100
	// smallReadPause is the minimum time between two reads of a growing partition, because observers can poll at any rate.
	smallReadPause = 5 * time.Second
)

// completeRead is a read of all pending messages of a partition. The zero value means none.
type completeRead struct {
	end, bytes int64
	at         time.Time
}

// isSmallRead reports whether reading the partition to its end is known to cost at most Spec.SmallReadBytes. earlier holds
// its previous counts, or is nil.
func (p *storedPartition) isSmallRead(described *ydb.Partition, earlier *partitionCount) bool {
	if p.end-p.machine.Cursor() > smallReadMessages {
		return false
	}

	var read completeRead
	if earlier != nil {
		read = earlier.read
	}
	limit := p.queue.rules.SmallReadBytes
	switch {
	case read.at.IsZero():
		return described.CommittedLag > 0 && wroteAtMost(described, described.CommittedLag, limit)
	case read.end == p.end:
		return read.bytes <= limit
	default:
		return wroteAtMost(described, millis(p.now()).Sub(read.at), limit-read.bytes)
	}
}

// wroteAtMost reports whether the server's sums show that a partition, which was written to in the last period, got at most
// limit bytes in it.
func wroteAtMost(p *ydb.Partition, period time.Duration, limit int64) bool {
	window, bytes := time.Minute, p.BytesLastMinute
	if period >= window {
		window, bytes = time.Hour, p.BytesLastHour
	}

	// A tablet's restart resets all sums. Only a write before the window, which the day's sum still has, rules that out.
	if period >= window || bytes >= p.BytesLastDay {
		return false
	}

	// A sum is an estimate, in which the share of a write can fall evenly to nothing during the window.
	leastShare := 1 - float64(period)/float64(window)
	return bytes > 0 && float64(bytes) <= leastShare*float64(limit)
}
