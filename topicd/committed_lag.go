package topicd

import (
	"log/slog"
	"time"
)

// stamp is the stored write time of one message, in Unix milliseconds.
type stamp struct{ offset, ms int64 }

// committedLag returns max_committed_time_lag, the age of the consumer's first uncommitted message. It ignores read_from.
// If that message was removed, YDB reports the retention period, and at least a day. Without a profile, the first
// retained message counts instead.
// Source: ydb/core/persqueue/pqtablet/partition, CreateSnapshot and ReadTimestampForOffset.
func (p *partition) committedLag(consumer string) time.Duration {
	srv := p.topic.srv
	if srv.rules.noCommittedLag {
		return 0
	}
	if start, _ := p.bounds(); srv.rules.cluster && p.committed(consumer) < start {
		return max(24*time.Hour, time.Duration(p.topic.config.Load().RetentionMs)*time.Millisecond)
	}

	ms := p.firstUncommittedMs(consumer)
	if ms == 0 {
		return 0
	}
	return time.Duration(max(0, srv.now().UnixMilli()-ms)) * time.Millisecond
}

// firstUncommittedMs returns the write time of the first retained message that the consumer has not committed, or 0.
// It reads a message from the store at most once for each committed offset, and never for a consumer that keeps up.
func (p *partition) firstUncommittedMs(consumer string) int64 {
	p.mu.Lock()
	offset := max(p.commits[consumer], p.start)
	end := p.end
	known := p.uncommitted[consumer]
	if offset >= p.tail.start && offset < end {
		known = stamp{offset, p.tail.read(nil, offset, 1)[0].WrittenMs}
	}
	p.mu.Unlock()

	if offset >= end {
		return 0
	}
	if known.offset != offset || known.ms == 0 {
		ms, err := p.writtenAt(offset)
		if err != nil {
			// The offsets are still worth describing, and clients take a lag of 0 for unknown.
			p.topic.srv.log.Debug("cannot read a write time", slog.String("topic", p.topic.entry.path), slog.Any("error", err))
			return 0
		}
		known = stamp{offset, ms}
		p.mu.Lock()
		p.uncommitted[consumer] = known
		p.mu.Unlock()
	}
	return p.writeTimeOf(offset, known.ms)
}
