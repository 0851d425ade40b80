package replica

import (
	"sqsgate/gateway/catalog/internal/scheme"
	"sqsgate/internal/format"
)

// RecordedLevel returns the format level in the catalog log, or 0 if the log has none. The call takes no lock.
func (v *View) RecordedLevel() format.Level { return format.Level(v.level.Load()) }

// noteLevel makes RecordedLevel reflect the format level in l.state. l.mu is held.
func (l *Log) noteLevel() {
	if l.state.level > l.RecordedLevel() {
		l.level.Store(uint32(l.state.level))
	}
}

// encode returns the stored form of a record. It fails if a later release has raised the format level. Every record is
// written through this method.
func (l *Log) encode(r *Record) ([]byte, error) {
	if err := l.RecordedLevel().Supported(); err != nil {
		return nil, scheme.Unavailable(err)
	}
	return r.encode()
}
