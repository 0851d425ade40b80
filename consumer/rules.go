package consumer

import (
	"crypto/md5"
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"sqsgate/codec"
	"sqsgate/consumer/lease"
)

// rules are what a queue obeys: its kind, its settings at present and the limits of the
// process.
type rules struct {
	*Spec    // Settings aside, which are in settings
	opts     *Options
	settings atomic.Pointer[Settings]
}

func newRules(spec *Spec, opts *Options) *rules {
	r := &rules{Spec: spec, opts: opts}
	settings := spec.Settings
	r.settings.Store(&settings)
	return r
}

// configure takes new settings over, and reports whether they differ.
func (r *rules) configure(s Settings) bool {
	if *r.settings.Load() == s {
		return false
	}
	changed := s // s itself stays off the heap where nothing has changed
	r.settings.Store(&changed)
	return true
}

// config is what the lease machines of the queue obey.
func (r *rules) config() lease.Config {
	settings := r.settings.Load()
	return lease.Config{
		FIFO:                r.FIFO,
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

// deduplicationKey is what equals for duplicates: the id, with the group where
// the scope is the group. The zero Hash means that there is no id.
func (r *rules) deduplicationKey(id DeduplicationID) lease.Hash {
	if id.ID == "" {
		return lease.Hash{}
	}
	var stack [2*128 + binary.MaxVarintLen64]byte // as long as AWS allows both to be
	b := append(binary.AppendUvarint(stack[:0], uint64(len(id.ID))), id.ID...)
	if r.settings.Load().DeduplicationPerGroup {
		b = append(b, id.Group...)
	}
	return md5.Sum(b)
}

// deadLetterID is the deduplication id of a dead letter. The message id would not do:
// without a salt, a queue created again under the name repeats them, and the dead-letter
// queue would take its dead letters for copies of those of the deleted queue.
func (r *rules) deadLetterID(partition, offset int64) string {
	return codec.MessageID(r.opts.Database, fmt.Sprintf("%s/%016x", r.Topic, r.Incarnation), partition, offset)
}

// deadLetters finds the dead-letter queue of a move. It stays the one that the
// policy named when the move began: the message may be there already.
func (r *rules) deadLetters(target uint64, s Settings) (Destination, bool) {
	if s.DeadLetterTopic != "" && (target == toDeadLetters || target == s.DeadLetterTarget) {
		return Destination{Topic: s.DeadLetterTopic, Consumer: s.DeadLetterConsumer}, true
	}
	if target == toDeadLetters || r.opts.Resolve == nil {
		return Destination{}, false
	}
	return r.opts.Resolve(target, "")
}
