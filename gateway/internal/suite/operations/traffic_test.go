package operations_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"sqsgate/gateway/console"
	"sqsgate/gateway/depth"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/teststack"
)

// wantTraffic checks the sums of the gateways' counters that are not 0.
func wantTraffic(t *testing.T, want map[string]float64, gateways ...teststack.Scraper) {
	t.Helper()
	got := make(map[string]float64)
	for _, g := range gateways {
		_, counters := g.Gather()
		for key, value := range counters {
			got[key] += value
		}
	}

	maps.DeleteFunc(got, func(_ string, value float64) bool { return value == 0 })
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("counters (-want +got):\n%s", diff)
	}
}

// countingClient calls the gateways in turn, and counts what their responses say.
type countingClient struct {
	fleet   *teststack.Fleet
	queue   string
	calls   int
	seen    map[string]bool // message IDs
	counted map[string]float64
}

func (c *countingClient) next() (*teststack.Stack, string) {
	c.calls++
	s := c.fleet.All[c.calls%len(c.fleet.All)].Stack
	return s, s.QueueURL(c.queue)
}

func (c *countingClient) count(metric string, n int) {
	if n > 0 {
		c.counted[metric+"_total "+c.queue] += float64(n)
	}
}

// send sends one message alone, and a batch with one for each shard behind an invalid entry.
func (c *countingClient) send(round, shards int) {
	s, url := c.next()
	body := fmt.Sprint("alone ", round)
	attributes := object{"key": object{"DataType": "String", "StringValue": "value"}}
	s.Call("SendMessage", object{"QueueUrl": url, "MessageBody": body, "MessageGroupId": body[6:], "MessageAttributes": attributes})
	c.count("sent_messages", 1)
	c.count("sent_bytes", len(body+"key"+"String"+"value"))

	entries := []object{{"Id": "invalid", "MessageBody": "\x00", "MessageGroupId": "g"}}
	bodies := make(map[string]string)
	for shard := range shards {
		id := fmt.Sprint(shard)
		bodies[id] = fmt.Sprint(round, strings.Repeat("x", shard+1))
		entries = append(entries, object{"Id": id, "MessageBody": bodies[id], "MessageGroupId": teststack.GroupInShard(shard, shards)})
	}

	s, url = c.next()
	successful, _ := s.Call("SendMessageBatch", object{"QueueUrl": url, "Entries": entries})["Successful"].([]any)
	for _, entry := range successful {
		result, _ := entry.(object)
		c.count("sent_messages", 1)
		c.count("sent_bytes", len(bodies[teststack.Text(result["Id"])]))
	}
}

// receive returns the entries of a batch for the received messages.
func (c *countingClient) receive() (entries []object) {
	s, url := c.next()
	messages := s.Receive(url, object{"WaitTimeSeconds": 1})
	if len(messages) == 0 {
		c.count("empty_receives", 1)
	}

	for i, m := range messages {
		c.count("received_messages", 1)
		if c.seen[teststack.Text(m["MessageId"])] {
			c.count("redelivered_messages", 1)
		}
		c.seen[teststack.Text(m["MessageId"])] = true
		entries = append(entries, object{"Id": fmt.Sprint(i), "ReceiptHandle": m["ReceiptHandle"], "VisibilityTimeout": 0})
	}
	return entries
}

// apply calls a delete or a visibility change for the first entry, and its batch action for the others.
func (c *countingClient) apply(action string, entries []object) {
	s, url := c.next()
	single := object{"QueueUrl": url, "ReceiptHandle": entries[0]["ReceiptHandle"], "VisibilityTimeout": 0}
	got, err := s.Do(s.T.Context(), s.Request(action, single))
	testcheck.Must(s.T, err)
	expired := strings.Count(string(got.Body), "has expired")
	succeeded := 0
	if got.Status == http.StatusOK {
		succeeded++
	}

	if len(entries) > 1 {
		s, url = c.next()
		result := s.Call(action+"Batch", object{"QueueUrl": url, "Entries": entries[1:]})
		successful, _ := result["Successful"].([]any)
		succeeded += len(successful)
		expired += strings.Count(fmt.Sprint(result["Failed"]), "has expired")
	}

	c.count("expired_handles", expired)
	if action == "DeleteMessage" {
		c.count("deleted_messages", succeeded)
	}
}

func TestSummedTrafficEqualsWhatClientCounted(t *testing.T) {
	t.Parallel()
	for name, kinds := range map[string]int{"orders": 6, "orders.fifo": 7} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			teststack.RunFleet(t, func(t *testing.T, f *teststack.Fleet) {
				const shards, rounds = 4, 3
				f.All[0].CreateQueue(name, teststack.Sharded(name, shards))
				c := &countingClient{fleet: f, queue: name, seen: map[string]bool{}, counted: map[string]float64{}}
				for round := range rounds {
					c.send(round, shards)
				}

				// The worker is too slow for its first messages.
				late := append(c.receive(), c.receive()...)
				late = late[:min(len(late), 10)]
				for i := range late {
					late[i]["Id"] = fmt.Sprint(i)
				}
				testcheck.Elapse(32 * time.Second)
				c.apply("ChangeMessageVisibility", late)
				c.apply("DeleteMessage", late[:2])

				for range 2 * rounds * shards {
					if entries := c.receive(); len(entries) > 0 {
						c.apply("DeleteMessage", entries)
					}
				}

				if len(c.counted) != kinds || c.counted["deleted_messages_total "+name] != rounds*(shards+1) {
					t.Fatalf("the client has missed a kind of traffic or a message: %v", c.counted)
				}

				var gateways []teststack.Scraper
				for _, m := range f.All {
					gateways = append(gateways, teststack.NewScraper(t, m.Stack, teststack.AllQueues()))
				}
				wantTraffic(t, c.counted, gateways...)
			})
		})
	}
}

func TestTrafficHasItsOwnPlaces(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		metrics := teststack.NewScraper(t, s, depth.Options{MaxQueues: 1, Filter: regexp.MustCompile("^[a-z]")})
		poll := func(url string) { s.Receive(url, object{"WaitTimeSeconds": 0}) }
		want := func(exported string, polls, omitted float64) {
			t.Helper()
			wantTraffic(t, map[string]float64{"empty_receives_total " + exported: polls}, metrics)
			if got := metrics.Scrape()["traffic_omitted"]; got != omitted {
				t.Errorf("%.0f queues are omitted, want %.0f", got, omitted)
			}
		}

		s.ErrorCode("SendMessage", object{"QueueUrl": s.QueueURL("absent"), "MessageBody": "a"})
		poll(s.CreateQueue("Filtered", nil))
		first := s.CreateQueue("z", nil)
		poll(first)
		poll(first)
		want("z", 2, 0)

		second := s.CreateQueue("b", nil)
		poll(second)
		want("z", 2, 1)

		s.Call("DeleteQueue", object{"QueueUrl": first})
		want("b", 1, 0)

		s.Call("DeleteQueue", object{"QueueUrl": second})
		poll(s.CreateQueue("b", nil))
		want("b", 1, 0)
	})
}

func TestOnlyConfirmedTrafficCounts(t *testing.T) {
	t.Parallel()
	teststack.Run(t, teststack.Options{}, func(t *testing.T, s *teststack.Stack) {
		metrics := teststack.NewScraper(t, s, teststack.AllQueues())
		q := s.CreateQueue("orders", nil)
		s.Call("SendMessage", object{"QueueUrl": q, "MessageBody": "a"})
		s.OpenConsole(console.Options{}).Post("/ui/queues/orders", "do", "send", "body", "bb")

		gone, disconnect := context.WithCancel(t.Context())
		disconnect()
		s.Handler.ServeHTTP(unwritable{http.Header{}}, s.Request("SendMessage", object{"QueueUrl": q, "MessageBody": "unwritten"}))
		s.Handler.ServeHTTP(unwritable{http.Header{}}, s.Request("ReceiveMessage", object{"QueueUrl": q}))
		_, err := s.Client.Transport.RoundTrip(s.Request("SendMessage", object{"QueueUrl": q, "MessageBody": "abandoned"}).WithContext(gone)) //nolint:bodyclose // It is in memory.
		testcheck.Must(t, err)
		s.ErrorCode("DeleteMessage", object{"QueueUrl": q, "ReceiptHandle": "invalid"})
		synctest.Wait()

		if got := s.DrainNow(q); len(got) != 4 {
			t.Fatalf("the queue has %q, want all four messages", got)
		}
		wantTraffic(t, map[string]float64{
			"sent_messages_total orders": 2, "sent_bytes_total orders": 3,
			"received_messages_total orders": 4, "deleted_messages_total orders": 4, "empty_receives_total orders": 1,
		}, metrics)
	})
}

// unwritable is the connection of a client that has left unnoticed.
type unwritable struct{ header http.Header }

func (u unwritable) Header() http.Header { return u.header }

func (u unwritable) WriteHeader(int) {}

func (u unwritable) Write([]byte) (int, error) { return 0, http.ErrAbortHandler }
