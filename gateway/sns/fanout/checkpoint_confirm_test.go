package fanout

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer/follow"
	"sqsgate/internal/clock"
)

// overtakenSource is a Source during whose confirmations the dispatcher reads one more publication.
type overtakenSource struct {
	Source
	dispatcher *dispatcher
}

func (s overtakenSource) Confirm(context.Context) error {
	s.dispatcher.head.offset++
	return nil
}

// committingLog is a Log that keeps the lowest offset of its last checkpoint.
type committingLog struct {
	follow.Log
	lowest int64
}

func (l *committingLog) Save(_ context.Context, _ follow.Checkpoint, lowest int64) error {
	l.lowest = lowest
	return nil
}

// A subscription that the confirmation has just missed may need that publication.
func TestCheckpointDoesNotPassAPublicationReadDuringItsConfirmation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(committingLog)
		d := &dispatcher{Log: log, cache: new(cache), dirty: make(signal, 1), head: mark{offset: 1}}
		d.topic = &Topic{opts: Options{Source: overtakenSource{dispatcher: d}, Clock: new(clock.Clock)}}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		d.dirty.send()
		d.saveCheckpoints(ctx)

		if log.lowest != 1 {
			t.Errorf("the checkpoint commits offset %d, want 1", log.lowest)
		}
	})
}
