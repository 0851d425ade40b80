package fanout

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer/follow"
	"sqsgate/internal/clock"
)

// confirmedSource is a Source whose settings are always current.
type confirmedSource struct{ Source }

func (confirmedSource) Confirm(context.Context) error { return nil }

// savingLog is a Log whose checkpoints all end with err.
type savingLog struct {
	follow.Log
	err error
}

func (l savingLog) Save(context.Context, follow.Checkpoint, int64) error { return l.err }

// The deliveries of its children begin once a partition is finished.
func TestOnlyASavedCheckpointFinishesAPartition(t *testing.T) {
	for _, err := range []error{nil, errors.New("the journal is fenced")} {
		synctest.Test(t, func(t *testing.T) {
			topic := &Topic{opts: Options{Source: confirmedSource{}, Clock: new(clock.Clock)}, finished: make(map[int64]bool)}
			d := &dispatcher{
				Log:   savingLog{err: err},
				topic: topic, cache: new(cache), dirty: make(signal, 1), head: mark{offset: 1}, ended: true,
			}

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			d.dirty.send()
			d.saveCheckpoints(ctx)

			if finished := topic.finished[d.ID]; finished != (err == nil) {
				t.Errorf("the checkpoint ended with %v, and finished is %t", err, finished)
			}
		})
	}
}
