package publisher_test

import (
	"fmt"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
	"sqsgate/publisher"
)

// The measurement includes the SDK's buffers. The server stores nothing, because it shares the heap.
func TestLiveHeapOfPublishAll(t *testing.T) {
	testsize.Large(t)
	for size, count := range map[int]int{100: 100_000, 200 << 10: 400} {
		t.Run(fmt.Sprint(size, " bytes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, err := publisher.Open(t.Context(), publisher.Options{Client: sdkClient(confirmAll()), QueueURL: "q.fifo"})
				testcheck.Must(t, err)

				before := liveHeap()
				peak := before
				publishAll(t, p, generate(count, func(i int) publisher.Message {
					if i%(count/50) == 0 {
						synctest.Wait()
						peak = max(peak, liveHeap())
					}
					return publisher.Message{Body: strings.Repeat("x", size), GroupID: strconv.Itoa(i)}
				}))

				grown := float64(peak-before) / (1 << 20)
				t.Logf("the live heap grew by %.1f MiB for %d messages", grown, count)
				if grown >= 32 {
					t.Errorf("the live heap grew by %.1f MiB, want less than 32", grown)
				}
			})
		})
	}
}

// confirmAll confirms every entry that a batch can have.
func confirmAll() responder {
	var results []string
	for i := range 10 {
		results = append(results, fmt.Sprintf(`{"Id":"%d"}`, i))
	}
	confirm := respond(200, `{"Successful":[`+strings.Join(results, ",")+`]}`)

	return func(r *http.Request) (*http.Response, error) {
		testcheck.Sleep(roundTrip)
		return confirm(r)
	}
}

func liveHeap() uint64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.HeapAlloc
}
