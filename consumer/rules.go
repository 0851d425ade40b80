package consumer

import (
	"crypto/md5"
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
)

// rules holds a queue's type, its current settings and the limits of the process.
type rules struct {
	*Spec    // its Settings may be stale; use settings
	opts     *Options
	settings atomic.Pointer[Settings]
}

func newRules(spec *Spec, opts *Options) *rules {
	r := &rules{Spec: spec, opts: opts}
	settings := spec.Settings
	r.settings.Store(&settings)
	return r
}

// configure applies new settings and reports whether they changed. It ignores settings from before
// the last raise of the retention period: a slow request would otherwise restore the shorter
// period, and messages would expire by it.
func (r *rules) configure(s Settings) bool {
	for {
		current := r.settings.Load()
		if *current == s || s.RetentionRaised.Before(current.RetentionRaised) {
			return false
		}
		changed := s // the copy keeps s off the heap when nothing has changed
		if r.settings.CompareAndSwap(current, &changed) {
			return true
		}
	}
}

// config returns the configuration of the queue's lease machines.
func (r *rules) config() lease.Config {
	settings := r.settings.Load()
	return lease.Config{
		FIFO:                r.FIFO,
		PassThrough:         r.Follower != nil,
		Delay:               settings.Delay.Milliseconds(),
		Retention:           settings.Retention.Milliseconds(),
		ExpiredBefore:       max(0, settings.ExpiredBefore.UnixMilli()),
		RetentionRaised:     max(0, settings.RetentionRaised.UnixMilli()),
		MaxReceives:         r.maxReceives(settings),
		DeadLetters:         settings.DeadLetterTarget,
		DeduplicationWindow: deduplicationWindow.Milliseconds(),
		MaxBytes:            r.opts.MaxAnswerBytes,
		MoveOversize:        !r.opts.SkipOversized,
	}
}

func (r *rules) maxReceives(s *Settings) uint32 {
	if r.opts.Writers == nil || s.DeadLetterTopic == "" {
		return 0
	}
	return uint32(s.MaxReceiveCount)
}

// deduplicationKey returns the hash that duplicates share: that of the ID, plus the group if the
// scope is the message group. The zero Hash means that there is no ID.
func (r *rules) deduplicationKey(id DeduplicationID) lease.Hash {
	if id.ID == "" {
		return lease.Hash{}
	}
	var stack [2*128 + binary.MaxVarintLen64]byte // fits the longest ID and group that AWS allows
	b := append(binary.AppendUvarint(stack[:0], uint64(len(id.ID))), id.ID...)
	if r.settings.Load().DeduplicationPerGroup {
		b = append(b, id.Group...)
	}
	return md5.Sum(b)
}

// deadLetterID returns the deduplication ID of a dead letter. The message ID is not suitable: without
// a salt, a recreated queue reuses message IDs, and the dead-letter queue would treat its dead
// letters as duplicates of those from the deleted queue.
func (r *rules) deadLetterID(partition, offset int64) string {
	return codec.MessageID(r.opts.Database, fmt.Sprintf("%s/%016x", r.Topic, r.Incarnation), partition, offset)
}

// deadLetters returns the dead-letter queue of a move. It is the queue that the policy named when the
// move began, because the message may already be there.
func (r *rules) deadLetters(target uint64, s Settings) (Destination, bool) {
	if s.DeadLetterTopic != "" && (target == toDeadLetters || target == s.DeadLetterTarget) {
		return Destination{Topic: s.DeadLetterTopic, Consumer: s.DeadLetterConsumer}, true
	}
	if target == toDeadLetters || r.opts.Resolve == nil {
		return Destination{}, false
	}
	return r.opts.Resolve(target, "")
}
