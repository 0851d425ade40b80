package partition

import (
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"
)

const (
	// windowSpan limits the unacknowledged bytes of a partition to what its write quota allows in this time. Further
	// bytes would only wait at the server, where they cannot be withdrawn.
	windowSpan = 500 * time.Millisecond
	// sampleSpan is the shortest time over which a partition's write throughput is measured.
	sampleSpan = time.Second
	// A measurement of a partition's throughput expires when the next acknowledgement is overdue by evidenceSpan.
	evidenceSpan = 2 * time.Second
	// maxDrainSeconds keeps estimates within the range of a time.Duration.
	maxDrainSeconds = 24 * 60 * 60
)

// quota is the write quota of a partition as the topic describes it, in bytes. A zero speed
// means that it is unknown.
type quota struct{ speed, burst int64 }

// window is the number of bytes that the quota lets through in windowSpan.
func (q quota) window() int64 { return max(1, q.speed/int64(time.Second/windowSpan)) }

// duration returns how long it takes to write this many bytes at the quota's speed, or 0 if the speed is unknown.
func (q quota) duration(bytes int64) time.Duration { return drainTime(bytes, float64(q.speed)) }

func drainTime(bytes int64, rate float64) time.Duration {
	if rate <= 0 {
		return 0
	}
	return time.Duration(min(float64(bytes)/rate, maxDrainSeconds) * float64(time.Second))
}

// acknowledgement describes a request that was stored.
type acknowledgement struct {
	bytes     int64
	messages  int64
	producer  *producer     // nil for a move or an SNS delivery
	took      time.Duration // from the request to its response; 0 for a move or an SNS delivery
	quotaWait time.Duration // how long the request waited for the server's write quotas
	lane      bool          // the request is a move or an SNS delivery, not a send from Pool.Write
}

// quotaWaitOf returns how long the request of a response has waited for write quotas.
func quotaWaitOf(response *Ydb_Topic.StreamWriteMessage_WriteResponse) time.Duration {
	stats := response.GetWriteStatistics()
	return stats.GetPartitionQuotaWaitTime().AsDuration() + stats.GetTopicQuotaWaitTime().AsDuration()
}

// drainRate estimates how fast a partition stores the sends of this process.
//
// The topic's configured write quota is not enough: a server may not enforce it, and other writers share it. So the
// quota only counts while acknowledgements report a wait for it, and the rate is measured while there is a backlog.
// Every observation expires, so that neither an outage nor a past overload looks like a slow partition.
//
// Callers pass in the time, and provide the locking.
type drainRate struct {
	quota quota

	ackedAt    time.Time     // time of the last acknowledgement
	ackedBytes int64         // size of the last acknowledged request
	quotaWait  time.Duration // the last quota wait that the server reported
	pacedUntil time.Time     // the server is assumed to enforce the write quota until this time

	// Bytes acknowledged in the current and the previous period of windowSpan.
	periodStart      time.Time
	period, previous int64

	sampleStart  time.Time // start of the current throughput sample; zero while no sends wait
	sampleBytes  int64
	sampleSends  int64      // the part of sampleBytes that belongs to sends, not to moves or SNS deliveries
	samples      [2]float64 // bytes per second, newest first; 0 = none
	samplesUntil time.Time
}

// observe records an acknowledgement and reports whether the estimate has changed. backlog means that more messages
// are waiting, so the partition alone determines when the next acknowledgement arrives.
func (d *drainRate) observe(now time.Time, a acknowledgement, backlog bool) (changed bool) {
	d.ackedAt, d.ackedBytes = now, a.bytes
	if a.quotaWait > 0 {
		changed = !d.paced(now)
		d.quotaWait = a.quotaWait
		d.pacedUntil = now.Add(max(a.quotaWait, d.quota.duration(a.bytes)) + evidenceSpan)
	}

	// Count the bytes of the current period. After a whole period without acknowledgements, the previous one is
	// empty.
	if age := now.Sub(d.periodStart); age >= windowSpan {
		d.periodStart = now
		d.previous = d.period
		d.period = 0
		if age >= 2*windowSpan {
			d.previous = 0
		}
	}
	d.period += a.bytes

	// Sample the rate only during a backlog. Otherwise it would be the rate of the senders, not of the partition.
	switch {
	case !backlog:
		d.sampleStart = time.Time{}
	case d.sampleStart.IsZero():
		d.startSample(now)
	default:
		d.sampleBytes += a.bytes
		if !a.lane {
			d.sampleSends += a.bytes
		}

		if took := now.Sub(d.sampleStart); took >= sampleSpan {
			if d.sampleStart.After(d.samplesUntil) {
				d.samples[0] = 0
			}
			share := max(d.sampleSends, d.sampleBytes/2) // Sends that compete with moves and SNS deliveries get at least half.
			d.samples = [2]float64{float64(share) / took.Seconds(), d.samples[0]}
			d.samplesUntil = now.Add(took + evidenceSpan)
			d.startSample(now)
			changed = true
		}
	}
	return changed
}

func (d *drainRate) startSample(now time.Time) {
	d.sampleStart = now
	d.sampleBytes = 0
	d.sampleSends = 0
}

func (d *drainRate) reset() { *d = drainRate{quota: d.quota} }

// paced reports whether the partition is known to delay writes in order to enforce its write quota.
func (d *drainRate) paced(now time.Time) bool { return now.Before(d.pacedUntil) }

// rate returns bytes per second, or 0 if nothing shows that the partition is a bottleneck.
func (d *drainRate) rate(now time.Time) float64 {
	var samples [2]float64
	if now.Before(d.samplesUntil) {
		samples = d.samples
	}
	speed := float64(d.quota.speed)
	switch paced := d.paced(now) && speed > 0; {
	case paced && samples[0] > 0:
		return min(speed, samples[0])
	case paced:
		return speed
	case samples[1] > 0: // one slow sample may be a hiccup
		return max(samples[0], samples[1])
	}
	return 0
}

// estimate returns how long the partition needs to store bytes; 0 if that is unknown.
func (d *drainRate) estimate(now time.Time, bytes int64) time.Duration {
	took := drainTime(bytes, d.rate(now))
	if d.paced(now) {
		return max(took, d.quotaWait)
	}
	return took
}

// window returns how many unacknowledged bytes the producers may hold, up to the given limit. That is normally what
// the write quota allows in windowSpan. It is more if the partition has just stored more than the quota and its burst
// would allow, unless the server has been delaying requests: an enforced quota can be overdrawn by a request too.
func (d *drainRate) window(limit int64) int64 {
	if d.quota.speed <= 0 {
		return limit
	}
	if d.paced(d.ackedAt) {
		return min(limit, d.quota.window())
	}
	return min(limit, max(d.quota.window(), max(d.period, d.previous)-d.quota.burst))
}

// delay estimates how long the server may delay a request to enforce its write quota, given the number of
// unacknowledged bytes. The last acknowledged request counts too, because it may have overdrawn the quota.
func (d *drainRate) delay(now time.Time, queued int64) time.Duration {
	if d.paced(now) {
		return d.quota.duration(d.ackedBytes+queued) + d.quotaWait
	}
	if now.Sub(d.ackedAt) < maxQuotaGrace+ackTimeout {
		queued += d.ackedBytes
	}
	return min(d.quota.duration(queued), maxQuotaGrace)
}
