package consumer_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/topicd"
)

// The cache holds too many bodies to rank them in one step. Those of the blocked group have the lowest offsets.
func TestBlockedGroupMakesRoomInALargeCache(t *testing.T) {
	testsize.Large(t)
	const count = 300_000
	synctest.Test(t, func(t *testing.T) {
		s := openWith(t, topicd.Options{Profile: topicd.ProfileStrict, BlobBytes: 4 << 20}, func(o *consumer.Options) {
			o.ReadQuota = true
			o.BodyCacheBytes = 48 << 20
		})
		defer s.close()
		s.createTopic(topic, 1)

		batch := make([]message, 1000)
		for from := 0; from < count; from += len(batch) {
			for i := range batch {
				batch[i] = message{body: strings.Repeat("m", 100), group: "blocked", deduplication: strconv.Itoa(from + i)}
				if i%2 == 1 {
					batch[i].group = strconv.Itoa((from + i) % 401)
				}
			}
			s.write(0, batch...)
			testcheck.Sleep(time.Second)
		}

		q := s.fifo()
		deadline := time.Now().Add(time.Hour)
		for left := count / 2; left > 0; {
			if time.Now().After(deadline) {
				t.Fatalf("%d messages were not delivered", left)
			}

			got := s.receiveFor(q, 5*time.Second, 2*time.Hour)
			s.c.Free(got)
			healthy := slices.DeleteFunc(got, func(m consumer.Received) bool { return m.Offset%2 == 0 })
			s.delete(q, healthy...)
			left -= len(healthy)
			testcheck.Sleep(10 * time.Millisecond)
		}

		// Reading the backlog once costs 78 MiB.
		if read := s.control.ChargedReadBytes(topic) >> 20; read > 86 {
			t.Errorf("the reads cost %d MiB", read)
		}
	})
}
