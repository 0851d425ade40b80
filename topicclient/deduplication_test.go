package topicclient_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ydb-platform/ydb-go-sdk/v3/topic/topicoptions"

	"sqsgate/codec"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicclient"
	"sqsgate/topicd"
)

func TestDeduplicationFollowsTheQueuesRule(t *testing.T) {
	t.Parallel()
	// written describes a message with the ID "id".
	type written struct {
		producer, group string
		queue           uint64
		purged, applied bool // the queue was purged just before the send; an SNS topic has applied the ID
		partition       int64
	}
	write := written{producer: "topicclient/", group: "g"}
	send := written{producer: "sqsgate/", group: "g", queue: 1}
	foreign := written{producer: "sdk", group: "g"}
	with := func(w written, change func(*written)) written {
		change(&w)
		return w
	}
	elsewhere := func(w *written) { w.partition = 1 }
	purged := with(send, func(w *written) { w.purged = true })
	for name, c := range map[string]struct {
		first, second written
		after         time.Duration
		want          bool
	}{
		"a write":                     {write, write, 5*time.Minute - time.Second, true},
		"after five minutes":          {write, write, 5 * time.Minute, false},
		"after a split":               {write, with(write, elsewhere), 0, true},
		"another group":               {write, with(write, func(w *written) { w.group = "h" }), 0, false},
		"a write after a send":        {send, write, 5*time.Minute - time.Second, true},
		"a send after a write":        {write, send, 4 * time.Minute, true},
		"a send within the margin":    {send, send, 5*time.Minute - time.Second, false},
		"a send":                      {send, send, 0, true},
		"a send to another queue":     {send, with(send, func(w *written) { w.queue = 2 }), 0, false},
		"a send after a purged send":  {send, purged, time.Second, false},
		"a send after a purged write": {write, purged, time.Second, false},
		"another writer":              {foreign, foreign, 0, true},
		"another writer after a send": {send, with(foreign, func(w *written) { w.queue = 1 }), 0, false},
		"another writer elsewhere":    {foreign, with(foreign, elsewhere), 0, false},
		"an SNS delivery":             {foreign, with(foreign, func(w *written) { w.applied = true }), 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			runEvents(t, topicd.Options{}, 1, func(t *testing.T, e events) {
				const topic = eventsTopic + ".fifo"
				twoPartitions := topicoptions.CreateWithMinActivePartitions(2)
				testcheck.Must(t, e.db.Topic().Create(t.Context(), topic, twoPartitions))
				for i, w := range []written{c.first, c.second} {
					testcheck.Elapse(time.Duration(i) * c.after)
					var stamp *codec.Stamp
					if w.queue != 0 {
						stamp = &codec.Stamp{Incarnation: w.queue}
					}
					if w.purged {
						stamp.Generation = uint64(time.Now().UnixMilli() - 1)
					}
					message := codec.Message{
						GroupID:              w.group,
						DeduplicationID:      "id",
						PrivateDeduplication: true,
						Deduplicated:         w.applied,
					}
					record, err := codec.EncodeStamped(&message, stamp)
					testcheck.Must(t, err)
					record.Data = []byte{byte(i)}
					testserver.Write(t, e.Conn, topic, w.partition, w.producer+strings.Repeat("2", i), record)
				}

				opts := topicclient.ReaderOptions{Driver: e.db, Topic: topic, Consumer: "analytics", AddConsumer: true}
				opts.Positions = newLedger(nil).options().Positions
				r, err := topicclient.OpenReader(t.Context(), opts)
				testcheck.Must(t, err)
				defer e.close(r)
				testcheck.Elapse(time.Second)
				var got [2]topicclient.Received
				for batch, err := range r.Batches(e.within(time.Minute), topicclient.BatchOptions{}) {
					testcheck.Must(t, err)
					for _, m := range batch {
						got[m.Body[0]] = m
					}
					break
				}
				first, second := got[0].Deduplication, got[1].Deduplication
				hasSameKey := second != nil && second.Key == first.Key
				repeats := hasSameKey && second.Repeats(got[0].WrittenAt, first.Queue)
				if repeats != c.want || got[1].Body == nil {
					t.Errorf("%+v repeats %+v: got %t, want %t", second, first, repeats, c.want)
				}
			})
		})
	}
}
