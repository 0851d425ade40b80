package consumer_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sqsgate/consumer"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/topicd"
)

// The readahead of the embedded server follows the cache too, so a drain reads no body twice.
func TestReadaheadFitsIntoTheCache(t *testing.T) {
	const cache, backlog = 2 << 20, 4 << 20

	for name, size := range map[string]int{"small messages": 16 << 10, "large messages": 256 << 10} {
		t.Run(name, func(t *testing.T) {
			inEachMode(t, func(t *testing.T, m mode) {
				s := openWith(t, topicd.Options{Profile: testserver.NoProfile}, m.apply, func(o *consumer.Options) { o.BodyCacheBytes = cache })
				defer s.close()
				s.createTopic(topic, 1)
				s.write(0, slices.Repeat(plain(strings.Repeat("m", size)), backlog/size)...)

				s.standard()
				testcheck.Elapse(5 * time.Second)

				// A readahead that has gone too far leaves a full cache.
				if used := s.c.CachedBodyBytes(); used < cache/4 || used > cache*2/3 {
					t.Errorf("the cache holds %d bytes, want about half of %d", used, cache)
				}
			})
		})
	}
}

func TestSmallQueueIsCountedBesideAFullCache(t *testing.T) {
	inEachMode(t, func(t *testing.T, m mode) {
		s := openWith(t, topicd.Options{Profile: testserver.NoProfile}, m.apply, func(o *consumer.Options) { o.BodyCacheBytes = 32 << 20 })
		defer s.close()
		s.createTopic(topic, 1)
		s.c.FillBodyCache()

		body := strings.Repeat("m", 10_000)
		s.write(0, slices.Repeat(plain(body), 75)...)
		s.write(0, slices.Repeat([]message{{body: body, delay: 900}}, 75)...)

		q := s.standard()
		testcheck.Elapse(5 * time.Second)
		s.wantCounts(q, 75, 0, 75)
	})
}
