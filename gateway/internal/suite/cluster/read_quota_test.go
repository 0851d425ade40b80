package cluster_test

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// Five queues read a partition that gets 60% of its write speed. They starve for so long that they commit nothing.
// Their counts read no message, and so still succeed.
func TestEveryGatewayNamesAnExhaustedReadQuota(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := teststack.NewFleet(t, teststack.FleetOptions{Profile: topicd.ProfileCloud, ReadQuota: true}, "a", "b")
		client := f.All[0]
		names := []string{"orders", "orders@a", "orders@b", "orders@c", "orders@d"}
		orders := client.CreateQueue(names[0], object{"YdbMaxActivePartitions": "1", "YdbPartitionWriteSpeedBytes": "131072"})
		queues := []string{orders}
		for _, name := range names[1:] {
			queues = append(queues, client.CreateQueue(name, nil))
		}

		end := time.Now().Add(3 * time.Minute)
		var load sync.WaitGroup
		defer load.Wait()
		load.Go(func() {
			for time.Now().Before(end) {
				client.Call("SendMessage", object{"QueueUrl": orders, "MessageBody": strings.Repeat("x", 20_000)})
				testcheck.Sleep(time.Second / 4)
			}
		})
		for _, queue := range queues {
			load.Go(func() {
				for time.Now().Before(end) {
					for _, m := range client.Receive(queue, object{"WaitTimeSeconds": 2, "MaxNumberOfMessages": 10}) {
						client.Call("DeleteMessage", object{"QueueUrl": queue, "ReceiptHandle": m["ReceiptHandle"]})
					}
				}
			})
		}

		testcheck.Elapse(90 * time.Second)
		var longestLag float64
		for time.Until(end) > 30*time.Second {
			for _, name := range names {
				for i, gateway := range f.All {
					shown := gateway.DescribeQueue(name)
					if shown.OldestAgeSeconds == nil {
						t.Fatalf("gateway %d has no age for %s: errors %q", i, name, shown.Errors)
					}
					longestLag = max(longestLag, *shown.OldestAgeSeconds)
					if !strings.Contains(strings.Join(shown.Warnings, "\n"), "read quota") {
						t.Errorf("gateway %d does not name the read quota for %s: %+v, errors %q", i, name, shown.Counts, shown.Errors)
					}
				}
			}
			testcheck.Elapse(5 * time.Second)
		}
		if longestLag < 60 {
			t.Errorf("the longest lag is %g s, so no queue has starved", longestLag)
		}
	})
}
