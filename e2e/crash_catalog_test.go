//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// TestKillWhileQueuesChange kills the processes while queues are created, changed and deleted. Every
// acknowledged change must survive.
func TestKillWhileQueuesChange(t *testing.T) {
	eachDeployment(t, func(t *testing.T, d *Deployment) {
		a := d.Actions(t, jsonProtocol)
		// The expected state by queue name: its DelaySeconds, or that it is deleted. A queue whose last request got
		// no response is in neither map.
		var mu sync.Mutex
		delays, gone := map[string]string{}, map[string]bool{}
		var responded atomic.Int64 // counts requests, to show progress
		for round := range 5 {
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			for w := range 3 {
				running.Go(func() {
					for i := 0; ctx.Err() == nil; i++ {
						name := fmt.Sprintf("q%d-%d-%d", round, w, i)
						if changeQueue(t, a, name, i, func(delay string, deleted bool) {
							mu.Lock()
							defer mu.Unlock()
							delete(delays, name)
							if delay != "" {
								delays[name] = delay
							}
							gone[name] = deleted
							responded.Add(1)
						}) != nil {
							return
						}
					}
				})
			}
			enough := responded.Load() + int64(10+rand.IntN(20))
			testcheck.Eventually(t, 30*time.Second, "queues are made", func() bool { return responded.Load() >= enough })
			d.Kill()
			cancel()
			running.Wait()
			d.Start()
		}
		listed := map[string]bool{}
		out, err := a.ListQueues(t.Context(), &sqs.ListQueuesInput{})
		if err != nil {
			t.Fatal(err)
		}
		for _, url := range out.QueueUrls {
			listed[url[strings.LastIndexByte(url, '/')+1:]] = true
		}
		for name, delay := range delays {
			got := (&Queue{Actions: a, t: t, URL: &name}).Attributes() // a bare name is accepted as a URL
			if !listed[name] || got["DelaySeconds"] != delay {
				t.Errorf("%s: listed %v, DelaySeconds %s, want %s", name, listed[name], got["DelaySeconds"], delay)
			}
		}
		deletions := 0
		for name, deleted := range gone {
			if !deleted {
				continue
			}
			deletions++
			_, err := a.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: &name})
			wantCode(t, "the deleted queue "+name, err, noQueue)
			if listed[name] {
				t.Errorf("%s was deleted and is listed", name)
			}
		}
		t.Logf("%d queues, %d deletions, listed %d", len(delays), deletions, len(listed))
		if len(delays) == 0 || deletions == 0 || len(listed) >= 1000 {
			t.Fatal("this was no test")
		}
		// The surviving queues work.
		names := slices.Sorted(maps.Keys(delays))
		last := &Queue{Actions: a, t: t, URL: &names[len(names)-1]}
		last.Send("m", delayed(0))
	})
}

// changeQueue creates a queue, changes every second one and deletes every third. It calls known before each
// request with no state, and after it with the acknowledged state.
func changeQueue(t *testing.T, a *Actions, name string, i int, known func(delay string, deleted bool)) error {
	call, cancel := context.WithTimeout(t.Context(), requestTimeout)
	defer cancel()
	out, err := a.CreateQueue(call, &sqs.CreateQueueInput{QueueName: &name, Attributes: map[string]string{"DelaySeconds": "1"}})
	if err != nil {
		return err
	}
	known("1", false)
	if i%2 == 0 {
		known("", false)
		if _, err := a.SetQueueAttributes(call, &sqs.SetQueueAttributesInput{QueueUrl: out.QueueUrl, Attributes: map[string]string{"DelaySeconds": "2"}}); err != nil {
			return err
		}
		known("2", false)
	}
	if i%3 == 0 {
		known("", false)
		if _, err := a.DeleteQueue(call, &sqs.DeleteQueueInput{QueueUrl: out.QueueUrl}); err != nil {
			return err
		}
		known("", true)
	}
	return nil
}
